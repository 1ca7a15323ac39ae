package main

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	registry       = "/registry/configmaps/default/"
	objectsAWatch  = 50
	objectsAPage   = 500
	objectsPadding = 1000
)

// kubernetes does what kube-apiserver does with a collection: objects are created and updated by transactions, read in
// pages of one revision, watched by groups, and deleted one by one from a list.
func kubernetes(ctx context.Context, client *clientv3.Client) (string, error) {
	if _, err := client.Delete(ctx, registry, clientv3.WithPrefix()); err != nil {
		return "", err
	}
	watched := watchGroups(ctx, client)
	if err := inParallel(*count, func(i int) error { return createAndUpdate(ctx, client, i) }); err != nil {
		return "", fmt.Errorf("creating: %w", err)
	}
	objects, err := list(ctx, client)
	if err != nil {
		return "", fmt.Errorf("listing: %w", err)
	}
	if len(objects) != *count {
		return "", fmt.Errorf("%d objects are listed of %d", len(objects), *count)
	}
	err = inParallel(len(objects), func(i int) error {
		key, revision := objects[i].key, objects[i].revision
		isSame := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
		return commit(client.Txn(ctx).If(isSame).Then(clientv3.OpDelete(key)).Else(clientv3.OpGet(key)))
	})
	if err != nil {
		return "", fmt.Errorf("deleting the collection: %w", err)
	}
	left, err := client.Get(ctx, registry, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return "", err
	}
	if left.Count != 0 {
		return "", fmt.Errorf("%d objects are left", left.Count)
	}
	if err := <-watched; err != nil {
		return "", err
	}
	return fmt.Sprintf("%d objects of %d workers", *count, *workers), nil
}

func objectKey(i int) string {
	return fmt.Sprintf("%sgroup-%04d/object-%06d", registry, i/objectsAWatch, i)
}

// watchGroups opens a watch for every 50 objects. The result tells once each has seen its objects come, change and go.
func watchGroups(ctx context.Context, client *clientv3.Client) <-chan error {
	groups := (*count + objectsAWatch - 1) / objectsAWatch
	ended := make(chan error, groups)
	for group := range groups {
		prefix := fmt.Sprintf("%sgroup-%04d/", registry, group)
		objects := min(objectsAWatch, *count-group*objectsAWatch)
		channel := client.Watch(clientv3.WithRequireLeader(ctx), prefix, clientv3.WithPrefix(),
			clientv3.WithPrevKV(), clientv3.WithCreatedNotify(), clientv3.WithProgressNotify())
		<-channel
		go func() {
			left := 3 * objects
			for left > 0 {
				response, ok := <-channel
				if !ok || response.Err() != nil {
					ended <- fmt.Errorf("the watch of %s lacks %d events: %w", prefix, left, response.Err())
					return
				}
				left -= len(response.Events)
			}
			ended <- nil
		}()
	}
	all := make(chan error, 1)
	go func() {
		for range groups {
			if err := <-ended; err != nil {
				all <- err
				return
			}
		}
		all <- nil
	}()
	return all
}

func createAndUpdate(ctx context.Context, client *clientv3.Client, i int) error {
	key := objectKey(i)
	value := strings.Repeat("v", objectsPadding)
	isNew := clientv3.Compare(clientv3.ModRevision(key), "=", 0)
	if err := commit(client.Txn(ctx).If(isNew).Then(clientv3.OpPut(key, value))); err != nil {
		return err
	}
	got, err := client.Get(ctx, key)
	if err != nil {
		return err
	}
	if len(got.Kvs) != 1 {
		return fmt.Errorf("%s is not there right after it was written", key)
	}
	isSame := clientv3.Compare(clientv3.ModRevision(key), "=", got.Kvs[0].ModRevision)
	return commit(client.Txn(ctx).If(isSame).Then(clientv3.OpPut(key, value+"2")).Else(clientv3.OpGet(key)))
}

func commit(txn clientv3.Txn) error {
	response, err := txn.Commit()
	if err == nil && !response.Succeeded {
		err = fmt.Errorf("a condition did not hold at revision %d", response.Header.Revision)
	}
	return err
}

type object struct {
	key      string
	revision int64
}

// list reads page by page, all of the first page's revision.
func list(ctx context.Context, client *clientv3.Client) ([]object, error) {
	var objects []object
	from, end := registry, clientv3.GetPrefixRangeEnd(registry)
	revision := int64(0)
	for {
		page, err := client.Get(ctx, from, clientv3.WithRange(end), clientv3.WithLimit(objectsAPage), clientv3.WithRev(revision))
		if err != nil {
			return nil, err
		}
		for _, kv := range page.Kvs {
			objects = append(objects, object{string(kv.Key), kv.ModRevision})
		}
		if !page.More {
			return objects, nil
		}
		revision = page.Header.Revision
		from = objects[len(objects)-1].key + "\x00"
	}
}
