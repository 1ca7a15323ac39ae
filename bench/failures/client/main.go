// The client of the failure benchmark (../run.mjs). Its arguments are the endpoints. It prints a
// line when it is ready, sends requests from the first byte of its standard input until the end of
// that input, and prints the result as JSON.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	requestInterval = 10 * time.Millisecond
	latencyMax      = 500 * time.Millisecond
	requestTimeout  = 3 * time.Second
	rewatchDelay    = 50 * time.Millisecond
	leaseSeconds    = 10
	warmUpPuts      = 300
	key             = "key"
)

var (
	ctx   = context.Background()
	value = strings.Repeat("v", 1000)
)

func must[T any](result T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, "client:", err)
		os.Exit(1)
	}
	return result
}

// gapMeter measures the longest interval between two calls of tick.
type gapMeter struct {
	mutex   sync.Mutex
	last    time.Time
	longest time.Duration
}

// tick returns the longest interval so far, in seconds.
func (meter *gapMeter) tick() float64 {
	meter.mutex.Lock()
	defer meter.mutex.Unlock()
	if !meter.last.IsZero() {
		meter.longest = max(meter.longest, time.Since(meter.last))
	}
	meter.last = time.Now()
	return meter.longest.Seconds()
}

// keepLeases renews one lease through each member, and counts those that the client gives up. The
// client assigns streams round-robin, so streams that are opened in a row go to different members.
func keepLeases(client *v3.Client) *atomic.Int64 {
	var ids []v3.LeaseID
	for range client.Endpoints() {
		ids = append(ids, must(client.Grant(ctx, leaseSeconds)).ID)
	}
	var lost atomic.Int64
	for _, id := range ids {
		responses := must(v3.NewLease(client).KeepAlive(ctx, id))
		<-responses
		go func() {
			for range responses {
			}
			lost.Add(1)
		}()
	}
	return &lost
}

// watch opens a stream with a watch that requires a leader, and resumes the watch when it fails.
func watch(client *v3.Client) *gapMeter {
	watcher, withLeader := v3.NewWatcher(client), v3.WithRequireLeader(ctx)
	responses := watcher.Watch(withLeader, key, v3.WithCreatedNotify())
	seen := (<-responses).Header.Revision
	var meter gapMeter
	go func() {
		for {
			for response := range responses {
				for _, event := range response.Events {
					seen = event.Kv.ModRevision
					meter.tick()
				}
			}
			time.Sleep(rewatchDelay)
			responses = watcher.Watch(withLeader, key, v3.WithRev(seen+1))
		}
	}()
	return &meter
}

// load alternates puts and linearizable gets at a fixed rate, without waiting for responses.
type load struct {
	client   *v3.Client
	puts     gapMeter
	affected atomic.Int64
	inFlight sync.WaitGroup
}

func (l *load) runUntil(stopped *atomic.Bool) {
	for due, isPut := time.Now(), true; !stopped.Load(); due, isPut = due.Add(requestInterval), !isPut {
		time.Sleep(time.Until(due))
		l.inFlight.Go(func() {
			if l.send(isPut) != nil || time.Since(due) > latencyMax {
				l.affected.Add(1)
			}
		})
	}
}

func (l *load) send(isPut bool) (err error) {
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if !isPut {
		_, err = l.client.Get(limited, key)
	} else if _, err = l.client.Put(limited, key, value); err == nil {
		l.puts.tick()
	}
	return err
}

func main() {
	client := must(v3.New(v3.Config{
		Endpoints:            os.Args[1:],
		DialTimeout:          10 * time.Second,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 2 * time.Second,
		Logger:               zap.NewNop(),
	}))
	for range warmUpPuts {
		must(client.Put(ctx, "warm-up", ""))
	}
	lostLeases := keepLeases(client)
	var watches []*gapMeter
	for range client.Endpoints() {
		watches = append(watches, watch(client))
	}
	watchGap := func() (longest float64) {
		for _, meter := range watches {
			longest = max(longest, meter.tick())
		}
		return longest
	}

	fmt.Println("ready")
	must(os.Stdin.Read(make([]byte, 1)))
	var stopped atomic.Bool
	go func() {
		must(io.Copy(io.Discard, os.Stdin))
		stopped.Store(true)
	}()
	requests := load{client: client}
	requests.puts.tick()
	watchGap()
	requests.runUntil(&stopped)

	result := map[string]any{"putGapSeconds": requests.puts.tick(), "watchGapSeconds": watchGap()}
	requests.inFlight.Wait()
	result["affectedSeconds"] = float64(requests.affected.Load()) * requestInterval.Seconds()
	result["lostLeases"] = lostLeases.Load()
	fmt.Println(string(must(json.Marshal(result))))
}
