package main

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
)

const (
	// Each kind of small request is sent this many times, once per interval.
	smallRequests        = 1000
	smallRequestInterval = 10 * time.Millisecond
)

// latenciesOnSchedule returns the sorted latencies of request. Each call starts on schedule even
// if earlier ones are in flight, because a sequential caller would record a long stall only once.
func latenciesOnSchedule(request func()) []time.Duration {
	latencies := make([]time.Duration, smallRequests)
	begin := time.Now()
	concurrently(smallRequests, smallRequests, func(index int) {
		time.Sleep(time.Duration(index)*smallRequestInterval - time.Since(begin))
		start := time.Now()
		request()
		latencies[index] = time.Since(start)
	})
	slices.Sort(latencies)
	return latencies
}

func reportLatencies(name string, sorted []time.Duration) {
	report(result{Name: name + ": median latency", Value: milliseconds(sorted[len(sorted)/2]), Unit: "ms"})
	report(result{Name: name + ": p99 latency", Value: milliseconds(sorted[len(sorted)*99/100]), Unit: "ms"})
}

// measureLatencyDuringLists sends small requests on the connection that carries large lists. It
// also reports the duration of a list, because a server could lower the latency by delaying lists.
func measureLatencyDuringLists(client *v3.Client) {
	fillLargeList(client)
	put := func() { must(client.Put(ctx, "/leader", "me")) }
	get := func() { expectCount("keys", len(must(client.Get(ctx, "/leader")).Kvs), 1) }
	list := func() { listWhole(client, "/list/", listedValues) }
	// The warm-up lets V8 optimize the member, and gRPC enlarge its flow-control windows.
	concurrently(callers, 5*smallRequests, func(int) { put(); get() })
	concurrently(concurrentLists, 2*concurrentLists, func(int) { list() })
	waitUntilIdle()

	var done atomic.Bool
	var listCount atomic.Int64
	var lists, requests sync.WaitGroup
	var puts, gets []time.Duration
	start := time.Now()
	for range concurrentLists {
		lists.Go(func() {
			for !done.Load() {
				list()
				listCount.Add(1)
			}
		})
	}
	requests.Go(func() { puts = latenciesOnSchedule(put) })
	time.Sleep(smallRequestInterval / 2)
	requests.Go(func() { gets = latenciesOnSchedule(get) })
	requests.Wait()
	done.Store(true)
	lists.Wait()
	meanListDuration := time.Since(start) * concurrentLists / time.Duration(listCount.Load())

	reportLatencies("small put", puts)
	reportLatencies("small get", gets)
	report(result{Name: "list of 10 MB: mean latency", Value: milliseconds(meanListDuration), Unit: "ms"})
}
