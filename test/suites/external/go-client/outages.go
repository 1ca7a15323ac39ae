package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// Seconds that leases and sessions live: longer than any outage.
const outageTTL = 60

// An endurance is a workload that runs while members are killed. It logs failed calls with their time, and checks
// acknowledged writes, watches, leases and locks.
type endurance struct {
	client *clientv3.Client
	end    time.Time
	wrong  chan error
	acked  atomic.Int64
	failed atomic.Int64
	locks  atomic.Int64
	holder atomic.Int64
	guard  sync.Mutex
	// Values by revision that were either acknowledged or watched, not yet both.
	halves map[int64]string
}

// outages writes, watches, renews and locks for as long as the flag says, while the test disturbs the members.
func outages(ctx context.Context, client *clientv3.Client) (string, error) {
	e := &endurance{client: client, end: time.Now().Add(*duration), wrong: make(chan error, 1), halves: map[int64]string{}}
	first, err := client.Get(ctx, "outages/")
	if err != nil {
		return "", err
	}
	watched := make(chan int64, 1)
	go e.watch(ctx, first.Header.Revision+1, watched)
	kept, err := e.keepLeases(ctx)
	if err != nil {
		return "", err
	}
	var group sync.WaitGroup
	for worker := range *workers {
		group.Go(func() { e.write(ctx, worker) })
	}
	for id := range 4 {
		group.Go(func() { e.lock(ctx, int64(id+1)) })
	}
	fmt.Println("ready")
	done := make(chan struct{})
	go func() { group.Wait(); close(done) }()
	select {
	case err := <-e.wrong:
		return "", err
	case <-done:
	}
	if err := e.check(ctx, kept); err != nil {
		return "", err
	}
	if _, err := again(ctx, func() (*clientv3.PutResponse, error) { return client.Put(ctx, lastKey, "") }); err != nil {
		return "", err
	}
	select {
	case err := <-e.wrong:
		return "", err
	case <-ctx.Done():
		return "", errors.New("the watch did not come to the last event")
	case events := <-watched:
		// Of a call that failed the watch alone may know: no more may be left.
		if left := int64(len(e.halves)); left > e.failed.Load() {
			return "", fmt.Errorf("%d writes were not both acknowledged and watched", left)
		}
		return fmt.Sprintf("%d puts, %d failed, %d locks, %d events", e.acked.Load(), e.failed.Load(), e.locks.Load(), events), nil
	}
}

func (e *endurance) fail(format string, words ...any) {
	select {
	case e.wrong <- fmt.Errorf(format, words...):
	default:
	}
}

func (e *endurance) tell(what string, began time.Time, err error) {
	e.failed.Add(1)
	now := time.Now().UTC().Format("15:04:05.000")
	fmt.Fprintf(os.Stderr, "%s %s after %v: %v\n", now, what, time.Since(began).Round(time.Millisecond), err)
}

// write changes a few keys all the time. What is acknowledged must come by the watch, and the last of it must stay.
func (e *endurance) write(ctx context.Context, worker int) {
	const keys = 50
	var last [keys]int
	key := func(n int) string { return fmt.Sprintf("outages/%03d/%02d", worker, n%keys) }
	for n := 1; time.Now().Before(e.end); n++ {
		value := fmt.Sprintf("%08d %s", n, key(n))
		began := time.Now()
		if put, err := e.client.Put(ctx, key(n), value); err != nil {
			e.tell("put", began, err)
		} else {
			last[n%keys] = n
			e.acked.Add(1)
			e.match(put.Header.Revision, value)
		}
		time.Sleep(*pause)
	}
	for at, n := range last {
		if n == 0 {
			continue
		}
		found, err := again(ctx, func() (*clientv3.GetResponse, error) { return e.client.Get(ctx, key(at)) })
		if err != nil {
			e.fail("read what was written: %w", err)
			return
		}
		if len(found.Kvs) != 1 || string(found.Kvs[0].Value[:8]) < fmt.Sprintf("%08d", n) {
			e.fail("%s has lost its value %d: %v", key(at), n, found.Kvs)
			return
		}
	}
}

// match is called with what was acknowledged and with what was watched, in either order: both must be the same.
func (e *endurance) match(revision int64, value string) {
	e.guard.Lock()
	defer e.guard.Unlock()
	other, isThere := e.halves[revision]
	if !isThere {
		e.halves[revision] = value
		return
	}
	delete(e.halves, revision)
	if other != value {
		e.fail("revision %d is %q for one and %q for another", revision, value, other)
	}
}

// watch has every revision once and in order, whatever happens to the member that sends them.
func (e *endurance) watch(ctx context.Context, next int64, done chan<- int64) {
	events := int64(0)
	for response := range e.client.Watch(ctx, "\x00", clientv3.WithFromKey(), clientv3.WithRev(next)) {
		if err := response.Err(); err != nil {
			e.fail("watch: %w", err)
			return
		}
		for _, event := range response.Events {
			revision := event.Kv.ModRevision
			if revision != next && revision != next-1 {
				e.fail("revision %d came where %d was next", revision, next)
				return
			}
			next = revision + 1
			events++
			if strings.HasPrefix(string(event.Kv.Key), "outages/") {
				e.match(revision, string(event.Kv.Value))
			}
			if string(event.Kv.Key) == lastKey {
				done <- events
				return
			}
		}
	}
	e.fail("the watch ended")
}

// again repeats what may fail for want of a leader, until it is done.
func again[T any](ctx context.Context, call func() (T, error)) (T, error) {
	for {
		result, err := call()
		if err == nil || ctx.Err() != nil {
			return result, err
		}
		time.Sleep(*pause)
	}
}

// keepLeases has leases with a key each renewed by the client.
func (e *endurance) keepLeases(ctx context.Context) ([]clientv3.LeaseID, error) {
	var kept []clientv3.LeaseID
	for range 20 {
		grant, err := e.client.Grant(ctx, outageTTL)
		if err != nil {
			return nil, err
		}
		key := fmt.Sprintf("leased/%x", grant.ID)
		if _, err := e.client.Put(ctx, key, "", clientv3.WithLease(grant.ID)); err != nil {
			return nil, err
		}
		renewals, err := e.client.KeepAlive(ctx, grant.ID)
		if err != nil {
			return nil, err
		}
		go func() {
			for range renewals {
			}
			if ctx.Err() == nil {
				e.fail("lease %x is not renewed any more", grant.ID)
			}
		}()
		kept = append(kept, grant.ID)
	}
	return kept, nil
}

func (e *endurance) check(ctx context.Context, kept []clientv3.LeaseID) error {
	for _, id := range kept {
		left, err := again(ctx, func() (*clientv3.LeaseTimeToLiveResponse, error) {
			return e.client.TimeToLive(ctx, id, clientv3.WithAttachedKeys())
		})
		if err != nil {
			return err
		}
		if left.TTL <= 0 || len(left.Keys) != 1 {
			return fmt.Errorf("lease %x has %d s and %d keys left", id, left.TTL, len(left.Keys))
		}
	}
	return nil
}

// lock takes one lock in turns with others: no two may have it at once.
func (e *endurance) lock(ctx context.Context, id int64) {
	session, err := concurrency.NewSession(e.client, concurrency.WithTTL(outageTTL))
	if err != nil {
		e.fail("session: %w", err)
		return
	}
	defer session.Close()
	mutex := concurrency.NewMutex(session, "lock")
	for time.Now().Before(e.end) {
		began := time.Now()
		if err := mutex.Lock(ctx); err != nil {
			e.tell("lock", began, err)
			continue
		}
		if !e.holder.CompareAndSwap(0, id) {
			e.fail("%d took the lock that %d had", id, e.holder.Load())
		}
		time.Sleep(*pause)
		e.holder.Store(0)
		for began = time.Now(); ; time.Sleep(*pause) {
			if err := mutex.Unlock(ctx); err == nil {
				break
			} else {
				e.tell("unlock", began, err)
			}
		}
		e.locks.Add(1)
	}
	select {
	case <-session.Done():
		e.fail("a session ended")
	default:
	}
}
