// The driver of test/suites/interop/clients/delivery, whose driver.ts describes the variables and the output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"strconv"

	"go.etcd.io/etcd/api/v3/mvccpb"
	etcd "go.etcd.io/etcd/client/v3"
)

func drive() {
	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()
	if err := listOrWatch(out); err != nil {
		fmt.Fprintln(out, "error", err)
	}
}

func listOrWatch(out *bufio.Writer) error {
	show := func(kind mvccpb.Event_EventType, kv, previous *mvccpb.KeyValue) {
		var previousValue []byte
		if previous != nil {
			previousValue = previous.Value
		}
		fmt.Fprintf(out, "%s %s %d %d %d\n", kind, kv.Key, kv.ModRevision,
			crc32.ChecksumIEEE(kv.Value), crc32.ChecksumIEEE(previousValue))
	}
	client, err := etcd.New(etcd.Config{
		Endpoints: []string{os.Getenv("ENDPOINT")},
		Username:  os.Getenv("USERNAME"),
		Password:  os.Getenv("PASSWORD"),
	})
	if err != nil {
		return err
	}
	ctx, prefix := context.Background(), os.Getenv("PREFIX")
	if os.Getenv("CALL") == "list" {
		response, err := client.Get(ctx, prefix, etcd.WithPrefix())
		if err != nil {
			return err
		}
		for _, kv := range response.Kvs {
			show(mvccpb.PUT, kv, nil)
		}
		return nil
	}
	revision, _ := strconv.ParseInt(os.Getenv("REVISION"), 10, 64)
	options := []etcd.OpOption{etcd.WithPrefix(), etcd.WithRev(revision), etcd.WithCreatedNotify()}
	if os.Getenv("PREVIOUS") != "" {
		options = append(options, etcd.WithPrevKV())
	}
	for response := range client.Watch(ctx, prefix, options...) {
		if response.Err() != nil {
			return response.Err()
		}
		if response.Created {
			fmt.Fprintln(out, "ready")
		}
		for _, event := range response.Events {
			show(event.Type, event.Kv, event.PrevKv)
		}
		out.Flush()
	}
	fmt.Fprintln(out, "closed")
	return nil
}
