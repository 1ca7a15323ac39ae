package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
)

// ../returning-member.mjs relies on these: a small put has 256 bytes of key and value.
const (
	missedPuts      = 50_000
	smallValueBytes = 240
)

func putSmall(client *v3.Client, index int) {
	must(client.Put(ctx, fmt.Sprintf("/small/%09d", index), randomValue(smallValueBytes)))
}

func putMissed(client *v3.Client) {
	concurrently(callers, missedPuts, func(index int) { putSmall(client, index) })
}

// putSteadily sends small puts, one at a time with a pause of 1 ms. It prints an empty line once it
// is connected, and stops when its standard input ends.
func putSteadily(client *v3.Client) {
	putSmall(client, missedPuts)
	fmt.Println()
	stopped := make(chan struct{})
	go func() {
		must(io.Copy(io.Discard, os.Stdin))
		close(stopped)
	}()
	var latencies []time.Duration
	for {
		start := time.Now()
		putSmall(client, missedPuts+len(latencies))
		latencies = append(latencies, time.Since(start))
		select {
		case <-time.After(time.Millisecond):
		case <-stopped:
			slices.Sort(latencies)
			report(result{Name: "p99 put latency meanwhile", Value: milliseconds(latencies[len(latencies)*99/100]), Unit: "ms"})
			report(result{Name: "slowest put meanwhile", Value: milliseconds(slices.Max(latencies)), Unit: "ms"})
			return
		}
	}
}
