package main

import (
	"fmt"

	v3 "go.etcd.io/etcd/client/v3"
)

const (
	listedValues     = 200
	listedValueBytes = 50_000
	concurrentLists  = 10
	listedPods       = 4000
	podBytes         = 8000
)

// fillLargeList writes the 10 MB under /list/.
func fillLargeList(client *v3.Client) {
	concurrently(callers, listedValues, func(index int) {
		must(client.Put(ctx, fmt.Sprint("/list/", index), randomValue(listedValueBytes)))
	})
	waitUntilIdle()
}

// streamWhole lists with one RangeStream. Like a Range, it keeps the key-values until the end.
func streamWhole(client *v3.Client, prefix string, count int) {
	var kvs []any
	for part := range must(client.GetStream(ctx, prefix, v3.WithPrefix())) {
		must(0, part.Err())
		for _, kv := range part.Kvs {
			kvs = append(kvs, kv)
		}
	}
	expectCount("keys", len(kvs), count)
}

// measureWarm runs work once before it is measured, so that V8 has optimized the member, and gRPC
// has enlarged its flow-control windows.
func measureWarm(name string, work func()) {
	work()
	waitUntilIdle()
	measure(name, work)
}

// listLargeValues lists as Kubernetes does when an API server starts, by Range and by RangeStream.
func listLargeValues(client *v3.Client) {
	const lists, podLists = 100, 20
	// The pods are not written in key order, so neighbours in a list are apart in the backend.
	concurrently(callers, listedPods, func(index int) {
		must(client.Put(ctx, fmt.Sprintf("/pods/%08x", uint32(index)*2654435761), randomValue(podBytes)))
	})
	fillLargeList(client)
	measureWarm(fmt.Sprint(lists, " lists of 10 MB, ten at a time"), func() {
		concurrently(concurrentLists, lists, func(int) { listWhole(client, "/list/", listedValues) })
	})
	measureWarm(fmt.Sprint(lists, " lists of 10 MB, ten at a time, by RangeStream"), func() {
		concurrently(concurrentLists, lists, func(int) { streamWhole(client, "/list/", listedValues) })
	})
	measureWarm(fmt.Sprint(podLists, " lists of 4,000 values of 8 KB, in pages of 500"), func() {
		for range podLists {
			expectCount("pods", listInPages(client, "/pods/"), listedPods)
		}
	})
	measureWarm(fmt.Sprint(podLists, " lists of 4,000 values of 8 KB, by RangeStream"), func() {
		for range podLists {
			streamWhole(client, "/pods/", listedPods)
		}
	})
}
