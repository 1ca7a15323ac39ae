package main

import (
	"fmt"
	"io"
	"math/rand"

	v3 "go.etcd.io/etcd/client/v3"
)

const callers = 50

// Values are substrings of these random bytes, so they do not compress.
var noise = func() string {
	bytes := make([]byte, 2<<20)
	rand.New(rand.NewSource(1)).Read(bytes)
	return string(bytes)
}()

func randomValue(size int) string {
	return noise[rand.Intn(len(noise)-size):][:size]
}

// object returns the key and value size of a Kubernetes object. Of 100 objects, 60 are pods of
// 8 KB, 30 are events of 1 KB, 9 are config maps of 40 KB and one is a Helm release of 500 KB.
func object(index int) (key string, size int) {
	kind, size := "pods", 8000
	switch percentile := index % 100; {
	case percentile >= 99:
		kind, size = "secrets", 500_000
	case percentile >= 90:
		kind, size = "configmaps", 40_000
	case percentile >= 60:
		kind, size = "events", 1000
	}
	return fmt.Sprintf("/registry/%s/ns-%03d/object-%08x", kind, index*7919%200, uint32(index)*2654435761), size
}

func putObject(client *v3.Client, index int) {
	key, size := object(index)
	must(client.Put(ctx, key, randomValue(size)))
}

func currentRevision(client *v3.Client) int64 {
	return must(client.Get(ctx, "/")).Header.Revision
}

func expectCount(what string, count, expected int) {
	if count != expected {
		must(0, fmt.Errorf("received %d %s, expected %d", count, what, expected))
	}
}

func putSizes(client *v3.Client) {
	concurrently(callers, *objects/2, func(index int) { must(client.Put(ctx, fmt.Sprint("/warm/", index%1000), "x")) })
	for _, size := range []int{4 << 10, 16 << 10, 128 << 10, 1 << 20} {
		measure(fmt.Sprintf("put %d MiB in values of %d KiB", *putBytes>>20, size>>10), func() {
			concurrently(callers, *putBytes/size, func(index int) {
				must(client.Put(ctx, fmt.Sprint("/sizes/", size, "/", index), randomValue(size)))
			})
		})
	}
}

func listWhole(client *v3.Client, prefix string, count int) {
	expectCount("keys", len(must(client.Get(ctx, prefix, v3.WithPrefix())).Kvs), count)
}

func listInPages(client *v3.Client, prefix string) (count int) {
	from, revision := prefix, int64(0)
	for {
		page := must(client.Get(ctx, from, v3.WithRange(v3.GetPrefixRangeEnd(prefix)), v3.WithLimit(500), v3.WithRev(revision)))
		count += len(page.Kvs)
		if revision == 0 {
			revision = page.Header.Revision
		}
		if !page.More {
			return count
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

func watchHistory(client *v3.Client, revision int64, count int) {
	watcher := v3.NewWatcher(client)
	defer watcher.Close()
	events := 0
	for response := range watcher.Watch(ctx, "/registry/", v3.WithPrefix(), v3.WithPrevKV(), v3.WithRev(revision)) {
		if events += len(must(response.Events, response.Err())); events >= count {
			break
		}
	}
	expectCount("events", events, count)
}

func fill(client *v3.Client) {
	measure("fill", func() { concurrently(callers, *objects, func(index int) { putObject(client, index) }) })
}

func updateAtRandom(client *v3.Client, count int) {
	measureWithSmallPuts("update at random", func() {
		concurrently(callers, count, func(int) { putObject(client, rand.Intn(*objects)) })
	})
}

func compact(client *v3.Client) {
	measureWithSmallPuts("compact", func() { must(client.Compact(ctx, currentRevision(client), v3.WithCompactPhysical())) })
}

func saveSnapshot(client *v3.Client) {
	measure("snapshot save", func() { must(io.Copy(io.Discard, must(client.SnapshotWithVersion(ctx)).Snapshot)) })
}

func reportSize(client *v3.Client, name string) {
	report(result{Name: name, Value: float64(must(client.Status(ctx, *endpoint)).DbSize) / 1e6, Unit: "MB"})
}

func defragment(client *v3.Client) {
	measureWithSmallPuts("defragment", func() { must(client.Defragment(ctx, *endpoint)) })
	reportSize(client, "dbSize after defragmentation")
}

func storeLifecycle(client *v3.Client) {
	fill(client)
	filledRevision := currentRevision(client)
	updateAtRandom(client, *objects/2)
	listPods := func() { expectCount("pods", listInPages(client, "/registry/pods/"), *objects/100*60) }
	measure("list pods in pages", listPods)
	measureWithSmallPuts("list pods again", listPods)
	measure("list all events, 10 times", func() {
		concurrently(2, 10, func(int) { listWhole(client, "/registry/events/", *objects/100*30) })
	})
	measure("get at random", func() {
		concurrently(callers, *objects/2, func(int) {
			key, _ := object(rand.Intn(*objects))
			expectCount("keys", len(must(client.Get(ctx, key)).Kvs), 1)
		})
	})
	measure("watch from history", func() { watchHistory(client, filledRevision+1, *objects/2) })
	compact(client)
	measure("HashKV", func() { must(client.HashKV(ctx, *endpoint, 0)) })
	saveSnapshot(client)
	defragment(client)
}

// fillWithHistory leaves as much history as live data. Random updates spread it over all files.
func fillWithHistory(client *v3.Client) {
	fill(client)
	updateAtRandom(client, *objects)
	reportSize(client, "dbSize with history")
}

func reclaimHistory(client *v3.Client) {
	compact(client)
	reportSize(client, "dbSize after compaction")
	defragment(client)
}
