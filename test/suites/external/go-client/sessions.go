package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// sessionClients has one client for each list of URLs.
var sessionClients sync.Map

// sessions runs the sessions of test/suites/interop/clients/redirection.test.ts. Each input line has a name and client URLs.
func sessions(ctx context.Context, _ *clientv3.Client) (string, error) {
	for {
		var name, urls string
		if _, err := fmt.Scan(&name, &urls); err != nil {
			return "end of input", nil
		}
		go func() { fmt.Println(name, session(ctx, name, urls)) }()
	}
}

func sessionClient(ctx context.Context, urls string) (*clientv3.Client, error) {
	if known, ok := sessionClients.Load(urls); ok {
		return known.(*clientv3.Client), nil
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(urls, ",")})
	if err != nil {
		return nil, err
	}
	sessionClients.Store(urls, client)
	// Wait until the client is connected to every endpoint.
	for seen := map[uint64]bool{}; len(seen) < len(client.Endpoints()); {
		got, err := client.Get(ctx, "key")
		if err != nil {
			return nil, err
		}
		seen[got.Header.MemberId] = true
	}
	return client, nil
}

func session(ctx context.Context, name, urls string) any {
	client, err := sessionClient(ctx, urls)
	if err != nil {
		return err
	}
	if strings.HasPrefix(name, "serializable") {
		if _, err := client.Get(ctx, name, clientv3.WithSerializable()); err != nil {
			return err
		}
		return "ok"
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	var watch clientv3.WatchChan
	if strings.HasPrefix(name, "watch") {
		watch = client.Watch(ctx, name+"0")
	}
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
	if watch != nil {
		if response := <-watch; len(response.Events) == 0 {
			return errors.Join(response.Err(), ctx.Err())
		}
	}
	return "ok"
}
