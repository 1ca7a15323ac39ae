package main

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// sessions runs the sessions of test/interop/clients/redirection.test.ts. Each input line has a name and client URLs.
func sessions(ctx context.Context, _ *clientv3.Client) (string, error) {
	for {
		var name, urls string
		if _, err := fmt.Scan(&name, &urls); err != nil {
			return "end of input", nil
		}
		go func() { fmt.Println(name, session(ctx, name, urls)) }()
	}
}

func session(ctx context.Context, name, urls string) any {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(urls, ",")})
	if err != nil {
		return err
	}
	defer client.Close()
	// Wait until the client is connected to every endpoint.
	for seen := map[uint64]bool{}; len(seen) < len(client.Endpoints()); {
		got, err := client.Get(ctx, name, clientv3.WithSerializable())
		if err != nil {
			return err
		}
		seen[got.Header.MemberId] = true
	}
	watch := client.Watch(ctx, name+"0")
	for round := range 6 {
		key := fmt.Sprint(name, round)
		if _, err := client.Put(ctx, key, ""); err != nil {
			return err
		}
		got, err := client.Get(ctx, key)
		if err != nil {
			return err
		}
		if got.Kvs[0].Version != 1 {
			return "a put was applied twice"
		}
	}
	if response := <-watch; len(response.Events) == 0 {
		return response.Err()
	}
	return "ok"
}
