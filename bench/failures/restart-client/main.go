// The Go clients of the rolling restart. ../rolling-restart.mjs runs them.
//
// The program prints a line when the load is steady, and runs until it reads a line. It then prints
// its results as one JSON object. Each failure is printed to standard error.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bench/lib/dial"

	v3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const callTimeout = 10 * time.Second

var (
	endpointList = flag.String("endpoints", "", "client URLs, separated by commas")
	rate         = flag.Int("rate", 200, "most puts per second")
	warmUp       = flag.Duration("warm-up", 5*time.Second, "duration of the load before the first line")
	ctx          = context.Background()
)

// connect returns a client that knows all endpoints, and has etcd's default retries.
func connect() *v3.Client {
	return dial.Must(v3.New(v3.Config{Endpoints: strings.Split(*endpointList, ","), TLS: dial.TLSConfig(), Logger: zap.NewNop()}))
}

// tally counts the calls of one kind.
type tally struct {
	Calls  int `json:"calls"`
	Failed int `json:"failed"`
}

// trial holds the results of all clients.
type trial struct {
	stopped atomic.Bool
	callers sync.WaitGroup

	mutex           sync.Mutex
	Kinds           map[string]tally `json:"kinds"`
	WatchGapSeconds float64          `json:"watchGapSeconds"`
	LostLeases      int              `json:"lostLeases"`
	Alarms          map[string]bool  `json:"alarms"`
}

func (t *trial) update(change func()) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	change()
}

func (t *trial) count(kind string, err error) {
	t.update(func() {
		counts := t.Kinds[kind]
		counts.Calls++
		if err != nil {
			counts.Failed++
			fmt.Fprintf(os.Stderr, "    %s %s: %v\n", time.Now().Format("15:04:05.000"), kind, err)
		}
		t.Kinds[kind] = counts
	})
}

// repeat makes one call at a time until the trial stops, and starts at most one per interval.
func (t *trial) repeat(kind string, interval time.Duration, call func(context.Context) error) {
	t.callers.Go(func() {
		for ticks := time.Tick(interval); !t.stopped.Load(); <-ticks {
			limited, cancel := context.WithTimeout(ctx, callTimeout)
			t.count(kind, call(limited))
			cancel()
		}
	})
}

func main() {
	flag.Parse()
	t := &trial{Kinds: map[string]tally{}, Alarms: map[string]bool{}}
	t.startLists(connect())
	t.startPuts(connect())
	t.startSnapshots(connect())
	t.startWatches(connect())
	t.startAlarmChecks(connect())
	countLostLeases := t.startLeasesAndLocks(connect())
	time.Sleep(*warmUp)
	t.update(func() { t.Kinds, t.WatchGapSeconds = map[string]tally{}, 0 })

	fmt.Println("ready")
	bufio.NewScanner(os.Stdin).Scan()
	t.stopped.Store(true)
	t.callers.Wait()
	lost := countLostLeases()
	t.update(func() {
		t.LostLeases = lost
		dial.Must(0, json.NewEncoder(os.Stdout).Encode(t))
	})
}
