package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// puts writes small values as fast as the workers get their answers.
func puts(ctx context.Context, client *clientv3.Client) (string, error) {
	var total atomic.Int64
	end := time.Now().Add(*duration)
	err := inParallel(*workers, func(worker int) error {
		for time.Now().Before(end) {
			if _, err := client.Put(ctx, fmt.Sprintf("puts/%d", worker), "value"); err != nil {
				return err
			}
			total.Add(1)
		}
		return nil
	})
	return fmt.Sprintf("%d puts of %d workers", total.Load(), *workers), err
}

// watches creates all watches of a client at once, and has an event for each.
func watches(ctx context.Context, client *clientv3.Client) (string, error) {
	key := func(i int) string { return fmt.Sprintf("watches/%d", i) }
	channels := make([]clientv3.WatchChan, *count)
	for i := range channels {
		channels[i] = client.Watch(ctx, key(i), clientv3.WithCreatedNotify())
	}
	for i, channel := range channels {
		if response, ok := <-channel; !ok || !response.Created {
			return "", fmt.Errorf("watch %d was not created: %v", i, response.Err())
		}
	}
	err := inParallel(*count, func(i int) error {
		if _, err := client.Put(ctx, key(i), "value"); err != nil {
			return err
		}
		response, ok := <-channels[i]
		if !ok || len(response.Events) != 1 || string(response.Events[0].Kv.Key) != key(i) {
			return fmt.Errorf("watch %d: %v, %v", i, response, response.Err())
		}
		return nil
	})
	return fmt.Sprintf("%d watches with an event each", *count), err
}

// keepAlives renews leases with one call each: a stream that clientv3 cancels once it has its answer.
func keepAlives(ctx context.Context, client *clientv3.Client) (string, error) {
	leases := make([]clientv3.LeaseID, 100)
	for i := range leases {
		grant, err := client.Grant(ctx, 600)
		if err != nil {
			return "", err
		}
		leases[i] = grant.ID
	}
	err := inParallel(*count, func(i int) error {
		_, err := client.KeepAliveOnce(ctx, leases[i%len(leases)])
		return err
	})
	return fmt.Sprintf("%d keep-alives of %d workers", *count, *workers), err
}
