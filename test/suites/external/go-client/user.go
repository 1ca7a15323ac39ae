package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// user works under a name for as long as the flag says, while tokens end, users change and members die. A write may
// fail for want of a leader, and is then made again; it must never fail for who makes it. Its watch must see the last
// write, and its lease must live.
func user(ctx context.Context, client *clientv3.Client) (string, error) {
	const key = "user/key"
	grant, err := client.Grant(ctx, 20)
	if err != nil {
		return "", err
	}
	renewals, err := client.KeepAlive(ctx, grant.ID)
	if err != nil {
		return "", err
	}
	go func() {
		for range renewals {
		}
	}()
	watch := client.Watch(ctx, key)
	puts, retries := 0, 0
	for end := time.Now().Add(*duration); time.Now().Before(end); time.Sleep(*pause) {
		if _, err := client.Put(ctx, key, fmt.Sprint(puts)); err == nil {
			puts++
		} else if isAboutUsers(err) {
			return "", fmt.Errorf("after %d puts: %w", puts, err)
		} else {
			retries++
		}
	}
	last, err := client.Put(ctx, key, "last")
	if err != nil {
		return "", err
	}
	for response := range watch {
		if err := response.Err(); err != nil {
			return "", fmt.Errorf("watch: %w", err)
		}
		if response.Header.Revision < last.Header.Revision {
			continue
		}
		left, err := client.TimeToLive(ctx, grant.ID)
		if err != nil {
			return "", err
		}
		if left.TTL <= 0 {
			return "", fmt.Errorf("the lease ended")
		}
		return fmt.Sprintf("%d puts, %d made again", puts, retries), nil
	}
	return "", fmt.Errorf("the watch ended")
}

func isAboutUsers(err error) bool {
	for _, word := range []string{"auth", "token", "permission", "user"} {
		if strings.Contains(err.Error(), word) {
			return true
		}
	}
	return false
}
