// The load generator of bench/features/run.mjs. It runs one script, which consists of rows and the
// preparation between them. A wrong result ends the program.
//
// The generator measures nothing. It prints these lines, and waits for a response to each:
//
//	offer TITLE   the response is "yes" if the row is selected
//	start TITLE   the response starts the row
//	stop          the row is complete
//	end           the script is complete
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"bench/lib/dial"
)

// Garbage collection in the generator would take CPU time from the servers.
const gcPercent = 300

var (
	scriptName = flag.String("script", "", "the script to run")
	endpoint   = flag.String("endpoint", "", "URL of the member or proxy under test")
	direct     = flag.String("direct", "", "URL of the leader, or of the member behind the proxy")
	size       = flag.Float64("size", 1, "factor for the input; titles describe the factor 1")
	seed       = flag.Uint64("seed", 1, "determines keys, value sizes and value contents")
	keyCount   = flag.Int("keys", 0, "keys that the script writes, before scaling")
	valueBytes = flag.Int("bytes", 0, "mean size of their values")
	ctx        = context.Background()
	input      = bufio.NewScanner(os.Stdin)
)

var scripts = map[string]func(){
	"kv":           kvRows,
	"lease":        leaseRows,
	"watch":        watchRows,
	"lock":         lockRows,
	"jwt":          jwtRows,
	"auth":         authRows,
	"follower":     followerRows,
	"http":         httpRows,
	"v2":           v2Rows,
	"v2-proxy":     v2ProxyRows,
	"grpc-proxy":   grpcProxyRows,
	"tcp-gateway":  tcpGatewayRows,
	"store":        storeRows,
	"clear":        clearMember,
	"v2-clear":     clearV2Store,
	"fill":         prepareKeys,
	"puts":         prepareEntries,
	"etcdctl-data": prepareEtcdctl,
}

func ask(line string) string {
	fmt.Println(line)
	if !input.Scan() {
		os.Exit(1)
	}
	return input.Text()
}

func isSelected(title string) bool { return ask("offer "+title) == "yes" }

// row runs work if the row is selected.
func row(title string, work func()) {
	if isSelected(title) {
		step(title, work)
	}
}

// step is a row that always runs, because later rows need its effect.
func step(title string, work func()) {
	ask("start " + title)
	work()
	ask("stop")
}

func scaled(count int) int { return max(1, int(float64(count)**size)) }

func must[T any](value T, err error) T { return dial.Must(value, err) }

func expect[T comparable](what string, got, expected T) {
	if got != expected {
		must(0, fmt.Errorf("%s: got %.200v, expected %.200v", what, fmt.Sprint(got), fmt.Sprint(expected)))
	}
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

func together(tasks ...func()) {
	concurrently(len(tasks), len(tasks), func(index int) { tasks[index]() })
}

// repeated returns a function that calls work count times, one call after the other.
func repeated(count int, work func()) func() {
	return func() {
		for range count {
			work()
		}
	}
}

func main() {
	flag.Parse()
	debug.SetGCPercent(gcPercent)
	script, isKnown := scripts[*scriptName]
	if !isKnown {
		must(0, fmt.Errorf("unknown script %q", *scriptName))
	}
	drawText()
	script()
	ask("end")
}
