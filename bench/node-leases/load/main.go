// The load of the node leases of a large Kubernetes cluster, through etcd's Go client. Prints its
// results as one JSON object. bench/node-leases/run.mjs runs it.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
)

const (
	prefix = "/registry/leases/kube-node-lease/"
	// About the size of a Lease object with its managed fields.
	valueBytes = 500
	apiServers = 3
	keysPerTxn = 100
	// A watcher measures the latency of every nth event.
	sampleInterval = 16
	drainTimeout   = 30 * time.Second
)

var (
	endpoints = flag.String("endpoints", "", "client URLs, separated by commas")
	pids      = flag.String("pids", "", "process ids of the members, separated by commas")
	nodes     = flag.Int("nodes", 130_000, "number of leases; a multiple of 100")
	workers   = flag.Int("workers", 300, "concurrent updates")
	seconds   = flag.Int("seconds", 40, "duration of the measurement")
	rate      = flag.Int("rate", 0, "updates per second; 0 is unlimited")
	ctx       = context.Background()
)

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, "node-leases:", err)
		os.Exit(1)
	}
	return value
}

func connect() *v3.Client {
	return must(v3.New(v3.Config{Endpoints: strings.Split(*endpoints, ",")}))
}

func keyOf(node int) string { return fmt.Sprintf("%snode-%06d", prefix, node) }

// A value begins with the time of its update.
func newValue() string { return fmt.Sprintf("%-*d", valueBytes, time.Now().UnixNano()) }

// leases has the mod revision of each key. Each worker updates keys of its own.
type leases struct {
	client                    *v3.Client
	revisions                 []int64
	newest, updates, failures atomic.Int64
}

func createLeases() *leases {
	all := &leases{client: connect(), revisions: make([]int64, *nodes)}
	for first := 0; first < *nodes; first += keysPerTxn {
		puts := make([]v3.Op, keysPerTxn)
		for at := range puts {
			puts[at] = v3.OpPut(keyOf(first+at), newValue())
		}
		revision := must(all.client.Txn(ctx).Then(puts...).Commit()).Header.Revision
		all.newest.Store(revision)
		for at := range puts {
			all.revisions[first+at] = revision
		}
	}
	return all
}

// renew sends the compare-and-swap of an API server.
func (all *leases) renew(node int) {
	key := keyOf(node)
	unchanged := v3.Compare(v3.ModRevision(key), "=", all.revisions[node])
	response, err := all.client.Txn(ctx).If(unchanged).Then(v3.OpPut(key, newValue())).Else(v3.OpGet(key)).Commit()
	switch {
	case err != nil:
		all.failures.Add(1)
	case response.Succeeded:
		all.revisions[node] = response.Header.Revision
		all.newest.Store(response.Header.Revision)
		all.updates.Add(1)
	default:
		all.revisions[node] = response.Responses[0].GetResponseRange().Kvs[0].ModRevision
	}
}

func (all *leases) renewUntil(end time.Time, worker int) {
	var interval time.Duration
	if *rate > 0 {
		interval = time.Second * time.Duration(*workers) / time.Duration(*rate)
	}
	due := time.Now().Add(interval * time.Duration(worker) / time.Duration(*workers))
	for ; time.Now().Before(end); due = due.Add(interval) {
		time.Sleep(time.Until(due))
		all.renew(worker + *workers*rand.Intn(*nodes / *workers))
	}
}

func watchFrom(ctx context.Context, revision int64) v3.WatchChan {
	return connect().Watch(ctx, prefix, v3.WithPrefix(), v3.WithPrevKV(), v3.WithRev(revision))
}

// cache is the watch of one API server.
type cache struct {
	lock      sync.Mutex
	events    int64
	latencies []time.Duration
}

func (own *cache) follow(watch v3.WatchChan) {
	for response := range watch {
		own.lock.Lock()
		for _, event := range must(response.Events, response.Err()) {
			if own.events++; own.events%sampleInterval == 0 {
				sent := must(strconv.ParseInt(strings.TrimSpace(string(event.Kv.Value)), 10, 64))
				own.latencies = append(own.latencies, time.Since(time.Unix(0, sent)))
			}
		}
		own.lock.Unlock()
	}
}

// drain waits for the given number of events, and returns the sampled latencies.
func (own *cache) drain(events int64) []time.Duration {
	for deadline := time.Now().Add(drainTimeout); ; time.Sleep(50 * time.Millisecond) {
		own.lock.Lock()
		received, latencies := own.events, own.latencies
		own.lock.Unlock()
		if received >= events {
			return latencies
		}
		if time.Now().After(deadline) {
			must(0, fmt.Errorf("a watcher received %d of %d events", received, events))
		}
	}
}

// resume reads history, as an API server does after a restart.
func resume(from, until int64) {
	resumed, cancel := context.WithCancel(ctx)
	defer cancel()
	for response := range watchFrom(resumed, from) {
		if count := len(response.Events); count > 0 && response.Events[count-1].Kv.ModRevision >= until {
			return
		}
	}
}

func main() {
	flag.Parse()
	all := createLeases()
	first := all.newest.Load() + 1
	var caches [apiServers]cache
	for at := range caches {
		go caches[at].follow(watchFrom(ctx, first))
	}

	duration := time.Duration(*seconds) * time.Second
	before, start := readUsage(), time.Now()
	var running sync.WaitGroup
	for worker := range *workers {
		running.Go(func() { all.renewUntil(start.Add(duration), worker) })
	}
	time.Sleep(duration / 2)
	halfway := all.newest.Load()
	go resume(first, halfway)
	time.Sleep(time.Until(start.Add(duration * 7 / 8)))
	must(all.client.Compact(ctx, halfway))
	running.Wait()
	elapsed, updates := time.Since(start), all.updates.Load()

	var latencies []time.Duration
	for at := range caches {
		latencies = append(latencies, caches[at].drain(updates)...)
	}
	slices.Sort(latencies)
	results := readUsage().perUpdateSince(before, updates)
	results["updatesPerSecond"] = float64(updates) / elapsed.Seconds()
	results["failures"] = float64(all.failures.Load())
	results["eventP99Ms"] = float64(latencies[len(latencies)*99/100].Microseconds()) / 1000
	must(0, json.NewEncoder(os.Stdout).Encode(results))
}
