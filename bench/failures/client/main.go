// The Go clients of the failure benchmark. ../clients.mjs describes their input and output.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	latencyMax   = 500 * time.Millisecond
	rewatchDelay = 50 * time.Millisecond
	leaseSeconds = 10
	warmUpPuts   = 30
)

var (
	workers      = flag.Int("workers", 0, "callers that wait for their responses; 0 = calls do not wait for each other")
	rate         = flag.Int("rate", 100, "most calls per second")
	timeout      = flag.Duration("timeout", 3*time.Second, "timeout of a call")
	serializable = flag.Bool("serializable", false, "the gets are serializable")
	streams      = flag.Bool("streams", false, "keep a watch and a lease on each member")
	key          = fmt.Sprint("key-", os.Getpid())
	ctx          = context.Background()
	value        = strings.Repeat("v", 1000)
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

// phase counts the calls that started in one phase of the trial.
type phase struct {
	Calls  int `json:"calls"`
	Failed int `json:"failed"`
	// Calls that failed or were slow.
	Affected int `json:"affected"`
}

// load alternates puts and gets.
type load struct {
	client   *v3.Client
	puts     gapMeter
	inFlight sync.WaitGroup
	stopped  atomic.Bool
	current  atomic.Int32
	mutex    sync.Mutex
	phases   [3]phase
}

// runOpenLoop starts calls at a fixed rate, without waiting for responses.
func (l *load) runOpenLoop(interval time.Duration) {
	for due, isPut := time.Now(), true; !l.stopped.Load(); due, isPut = due.Add(interval), !isPut {
		l.inFlight.Go(func() { l.call(isPut, due) })
		time.Sleep(time.Until(due.Add(interval)))
	}
}

// runWorker makes one call at a time, and on average at most one per interval.
func (l *load) runWorker(interval time.Duration) {
	time.Sleep(rand.N(interval))
	for isPut := rand.N(2) == 0; !l.stopped.Load(); isPut = !isPut {
		started := time.Now()
		l.call(isPut, started)
		time.Sleep(rand.N(2*interval) - time.Since(started))
	}
}

func (l *load) call(isPut bool, due time.Time) {
	counts := &l.phases[l.current.Load()]
	err := l.send(isPut)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	counts.Calls++
	if err != nil {
		counts.Failed++
	}
	if err != nil || time.Since(due) > latencyMax {
		counts.Affected++
	}
}

func (l *load) send(isPut bool) (err error) {
	limited, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	switch {
	case isPut:
		if _, err = l.client.Put(limited, key, fmt.Sprint(value, rand.Int())); err == nil {
			l.puts.tick()
		}
	case *serializable:
		_, err = l.client.Get(limited, key, v3.WithSerializable())
	default:
		_, err = l.client.Get(limited, key)
	}
	return err
}

func main() {
	flag.Parse()
	client := must(v3.New(v3.Config{
		Endpoints:            flag.Args(),
		DialTimeout:          10 * time.Second,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 2 * time.Second,
		Logger:               zap.NewNop(),
	}))
	for range warmUpPuts {
		must(client.Put(ctx, "warm-up", ""))
	}
	lostLeases := new(atomic.Int64)
	var watches []*gapMeter
	if *streams {
		lostLeases = keepLeases(client)
		for range client.Endpoints() {
			watches = append(watches, watch(client))
		}
	}
	watchGap := func() (longest float64) {
		for _, meter := range watches {
			longest = max(longest, meter.tick())
		}
		return longest
	}

	fmt.Println("ready")
	input := bufio.NewScanner(os.Stdin)
	input.Scan()
	requests := load{client: client}
	requests.puts.tick()
	watchGap()
	interval := time.Second / time.Duration(*rate)
	if *workers == 0 {
		requests.inFlight.Go(func() { requests.runOpenLoop(interval) })
	}
	for range *workers {
		requests.inFlight.Go(func() { requests.runWorker(interval * time.Duration(*workers)) })
	}
	for input.Scan() {
		requests.current.Add(1)
	}
	requests.stopped.Store(true)

	result := map[string]any{
		"putGapSeconds":   requests.puts.tick(),
		"watchGapSeconds": watchGap(),
		"lostLeases":      lostLeases.Load(),
	}
	requests.inFlight.Wait()
	result["phases"] = requests.phases
	fmt.Println(string(must(json.Marshal(result))))
}
