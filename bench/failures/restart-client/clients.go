package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"bench/lib/dial"

	v3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	listPrefix, hotPrefix = "/list/", "/hot/"
	listedKeys            = 1000
	writers               = 20
	// Go's client assigns streams round-robin, so streams that are opened in a row go to all members.
	watches, sessions = 6, 6
	leaseSeconds      = 10
)

var value = strings.Repeat("v", 8000)

func (t *trial) startPuts(client *v3.Client) {
	interval := writers * time.Second / time.Duration(*rate)
	for writer := range writers {
		// Out of phase, so that events arrive at an even rate.
		time.Sleep(interval / writers)
		t.repeat("put", interval, func(ctx context.Context) error {
			_, err := client.Put(ctx, fmt.Sprint(hotPrefix, writer), value)
			return err
		})
	}
}

func checkLength(listed int) error {
	if listed != listedKeys {
		return fmt.Errorf("the list has %d of %d keys", listed, listedKeys)
	}
	return nil
}

// startLists reads 8 MB by Range and by RangeStream.
func (t *trial) startLists(client *v3.Client) {
	for at := range listedKeys {
		dial.Must(client.Put(ctx, fmt.Sprint(listPrefix, at), value))
	}
	t.repeat("range", 100*time.Millisecond, func(ctx context.Context) error {
		response, err := client.Get(ctx, listPrefix, v3.WithPrefix())
		if err != nil {
			return err
		}
		return checkLength(len(response.Kvs))
	})
	t.repeat("rangeStream", 100*time.Millisecond, func(ctx context.Context) error {
		parts, err := client.GetStream(ctx, listPrefix, v3.WithPrefix())
		if err != nil {
			return err
		}
		listed := 0
		for part := range parts {
			if part.Err() != nil {
				return part.Err()
			}
			listed += len(part.Kvs)
		}
		return checkLength(listed)
	})
}

func (t *trial) startSnapshots(client *v3.Client) {
	t.repeat("snapshot", time.Second, func(ctx context.Context) error {
		snapshot, err := client.Snapshot(ctx)
		if err != nil {
			return err
		}
		defer snapshot.Close()
		_, err = io.Copy(io.Discard, snapshot)
		return err
	})
}

// startWatches watches the puts. The client resumes a watch by itself when its member stops, so a
// watch counts as failed only if it is cancelled or skips a version of a key.
func (t *trial) startWatches(client *v3.Client) {
	for range watches {
		watcher, last := v3.NewWatcher(client), time.Now()
		follow := func() error {
			versions := map[string]int64{}
			limited, cancel := context.WithCancel(v3.WithRequireLeader(ctx))
			defer cancel()
			for response := range watcher.Watch(limited, hotPrefix, v3.WithPrefix()) {
				if response.Err() != nil {
					return response.Err()
				}
				for _, event := range response.Events {
					key, version := string(event.Kv.Key), event.Kv.Version
					if before, found := versions[key]; found && version != before+1 {
						return fmt.Errorf("%s went from version %d to %d", key, before, version)
					}
					versions[key] = version
				}
				t.count("watch", nil)
				t.update(func() { t.WatchGapSeconds = max(t.WatchGapSeconds, time.Since(last).Seconds()) })
				last = time.Now()
			}
			return errors.New("the watch has ended")
		}
		go func() {
			for ; ; time.Sleep(50 * time.Millisecond) {
				t.count("watch", follow())
			}
		}()
	}
}

// startAlarmChecks polls, because a member can disarm an alarm by itself.
func (t *trial) startAlarmChecks(client *v3.Client) {
	t.repeat("alarmList", 500*time.Millisecond, func(ctx context.Context) error {
		response, err := client.AlarmList(ctx)
		if err != nil {
			return err
		}
		for _, alarm := range response.Alarms {
			t.update(func() { t.Alarms[fmt.Sprintf("%v %x", alarm.Alarm, alarm.MemberID)] = true })
		}
		return nil
	})
}

// startLeasesAndLocks opens sessions that each hold one lock throughout, and compete for another.
// It returns a function that counts the sessions which have lost their lease or their own lock.
func (t *trial) startLeasesAndLocks(client *v3.Client) (countLost func() int) {
	var checks []func() bool
	for at := range sessions {
		// A session of the same client would share the keep-alive stream of the others.
		session := dial.Must(concurrency.NewSession(connect(), concurrency.WithTTL(leaseSeconds)))
		own := concurrency.NewMutex(session, fmt.Sprint("/locks/own-", at))
		dial.Must(0, own.Lock(ctx))
		checks = append(checks, func() bool {
			select {
			case <-session.Done():
				return false
			default:
				return dial.Must(client.Txn(ctx).If(own.IsOwner()).Commit()).Succeeded
			}
		})
		t.repeat("lock", 300*time.Millisecond, func(ctx context.Context) error {
			shared := concurrency.NewMutex(session, "/locks/shared")
			if err := shared.Lock(ctx); err != nil {
				return err
			}
			time.Sleep(rand.N(40 * time.Millisecond))
			return shared.Unlock(ctx)
		})
	}
	return func() (lost int) {
		for _, isHeld := range checks {
			if !isHeld() {
				lost++
			}
		}
		return lost
	}
}
