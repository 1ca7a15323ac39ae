package main

import (
	"runtime"
	"sync/atomic"

	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

// An acquire function takes a lock, and returns the function that releases it.
type acquire func(*concurrency.Session) (release func())

func lockRows() {
	c := connect(*endpoint)
	locks := v3lockpb.NewLockClient(c.ActiveConnection())
	elections := v3electionpb.NewElectionClient(c.ActiveConnection())
	name := keyAt("lock/", 0)

	contentionRows(c, "1,000 Lock calls", func(session *concurrency.Session) func() {
		request := &v3lockpb.LockRequest{Name: []byte(name), Lease: int64(session.Lease())}
		key := must(locks.Lock(ctx, request)).Key
		return func() { must(locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: key})) }
	})
	contentionRows(c, "1,000 Campaign calls", func(session *concurrency.Session) func() {
		request := &v3electionpb.CampaignRequest{Name: []byte(name), Lease: int64(session.Lease())}
		leader := must(elections.Campaign(ctx, request)).Leader
		return func() { must(elections.Resign(ctx, &v3electionpb.ResignRequest{Leader: leader})) }
	})
	contentionRows(c, "1,000 Go mutex cycles", func(session *concurrency.Session) func() {
		mutex := concurrency.NewMutex(session, name)
		must(0, mutex.Lock(ctx))
		return func() { must(0, mutex.Unlock(ctx)) }
	})
}

func contentionRows(c client, title string, lock acquire) {
	var holders atomic.Int32
	contend := func(title string, contenders int) {
		sessions := make([]*concurrency.Session, contenders)
		concurrently(20, contenders, func(at int) { sessions[at] = must(concurrency.NewSession(c.Client)) })
		row(title, func() {
			concurrently(contenders, contenders, func(at int) {
				for range scaled(1000) / contenders {
					release := lock(sessions[at])
					expect("holders of the lock", holders.Add(1), 1)
					runtime.Gosched()
					holders.Add(-1)
					release()
				}
			})
		})
	}
	contend(title+", alone", 1)
	contend(title+", 200 contenders", scaled(200))
}
