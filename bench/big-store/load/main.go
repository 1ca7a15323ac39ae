// The load generator of the big-store benchmark (../run.mjs). It runs workloads against a cluster
// and prints one JSON object per result.
package main

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	v3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var (
	endpoint   = flag.String("endpoint", "", "client URL of the member that receives the load")
	pids       = flag.String("pids", "", "process IDs of all members, separated by commas")
	deviceStat = flag.String("device-stat", "", "stat file of the data directory's block device; default: count the members' own writes")
	objects    = flag.Int("objects", 60000, "number of objects, a multiple of 100")
	putBytes   = flag.Int("put-bytes", 200<<20, "bytes to write for each value size")
	ctx        = context.Background()
)

var workloads = map[string]func(*v3.Client){
	"sizes":         putSizes,
	"list-large":    listLargeValues,
	"list-stalled":  fillLargeList,
	"list-latency":  measureLatencyDuringLists,
	"store":         storeLifecycle,
	"scale-fill":    fillWithHistory,
	"scale-save":    saveSnapshot,
	"scale-reclaim": reclaimHistory,
	"return-fill":   fill,
	"return-missed": putMissed,
	"return-steady": putSteadily,
}

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, "load generator:", err)
		os.Exit(1)
	}
	return value
}

func connect() *v3.Client {
	config := v3.Config{Endpoints: []string{*endpoint}, Logger: zap.NewNop()}
	if strings.HasPrefix(*endpoint, "https:") {
		// The benchmark's own members use self-signed certificates (--auto-tls).
		config.TLS = &tls.Config{InsecureSkipVerify: true}
	}
	return must(v3.New(config))
}

// concurrently calls work with each index below count, from the given number of goroutines.
func concurrently(callers, count int, work func(index int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for range callers {
		group.Go(func() {
			for index := int(next.Add(1)) - 1; index < count; index = int(next.Add(1)) - 1 {
				work(index)
			}
		})
	}
	group.Wait()
}

func main() {
	flag.Parse()
	client := connect()
	for _, name := range flag.Args() {
		workload, found := workloads[name]
		if !found {
			must(0, fmt.Errorf("unknown workload %q", name))
		}
		workload(client)
	}
}
