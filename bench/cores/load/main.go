// The load generator of bench/cores/run.mjs, which measures the CPU time of the member meanwhile.
//
// It prints a line after the warm-up, waits for a line, runs -count operations, and prints a line.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"bench/lib/dial"
)

const (
	// The warm-up has this many times the measured operations.
	warmUpFactor = 2
	timeout      = 10 * time.Minute
)

var (
	endpoint    = flag.String("endpoint", "", "client URL of the member")
	name        = flag.String("workload", "", "put, get, swap, list, event or connect")
	count       = flag.Int("count", 0, "operations to measure")
	connections = flag.Int("connections", 3, "open connections")
	valueBytes  = flag.Int("bytes", 256, "size of a value")
	keyCount    = flag.Int("keys", 5000, "number of keys")
	ctx         = context.Background()
)

// A workload runs that many operations.
type workload func(operations int)

var workloads = map[string]func() workload{
	"put": puts, "get": gets, "swap": swaps, "list": lists, "event": events, "connect": connects,
}

// concurrently returns a workload in which each of the callers runs one operation at a time.
func concurrently(callers int, operate func(caller int)) workload {
	return func(operations int) {
		var started atomic.Int64
		var running sync.WaitGroup
		for caller := range callers {
			running.Go(func() {
				for started.Add(1) <= int64(operations) {
					operate(caller)
				}
			})
		}
		running.Wait()
	}
}

func fail(format string, values ...any) {
	dial.Must(0, fmt.Errorf(format, values...))
}

func main() {
	flag.Parse()
	time.AfterFunc(timeout, func() { fail("the trial did not finish within %v", timeout) })
	prepare, found := workloads[*name]
	if !found {
		fail("unknown workload %q", *name)
	}
	run := prepare()
	run(warmUpFactor * *count)
	input := bufio.NewScanner(os.Stdin)
	fmt.Println("ready")
	input.Scan()
	run(*count)
	fmt.Println("done")
	// Closing the connections would cost the member CPU time before it has been sampled.
	input.Scan()
}
