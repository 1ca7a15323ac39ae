package main

import (
	"context"
	"crypto/tls"
	"strings"
	"sync/atomic"
	"time"

	"bench/lib/dial"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	v3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	callTimeout = 3 * time.Second
	listTimeout = time.Minute
	retryPause  = 100 * time.Millisecond
)

var smallValue = strings.Repeat("v", 256)

// put is one scheduled write. Its latency includes retries.
type put struct {
	due     time.Time
	latency time.Duration
}

// client has one connection, a lease, and a watch of the key that it writes.
type client struct {
	etcd  *v3.Client
	key   string
	lease v3.LeaseID

	// The member that responded to the last put.
	memberID atomic.Uint64
	// The newest revision that the watch has delivered.
	watched atomic.Int64
	// The watch streams opened so far, and how many of them needed no list or have had theirs.
	streams, listedStreams atomic.Int64
	// Set when etcd's client gives up the lease.
	leaseEnded atomic.Bool
	// Each holds at most one signal.
	progressed, reconnected chan struct{}

	// Only write uses it until that has returned.
	puts []put
}

func signal(channel chan struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}

// retry repeats the call until it succeeds. The deadline in main ends the process otherwise.
func retry[T any](timeout time.Duration, call func(context.Context) (T, error)) T {
	for ; ; time.Sleep(retryPause) {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		result, err := call(attempt)
		cancel()
		if err == nil {
			return result
		}
	}
}

// connect prefers the endpoints in the given order.
func connect(endpoints []string, config *tls.Config, options ...grpc.DialOption) *v3.Client {
	// Without its service config, the client connects to one endpoint instead of all.
	options = append(options, grpc.WithDisableServiceConfig())
	return dial.Must(v3.New(v3.Config{Endpoints: endpoints, TLS: config, DialOptions: options, Logger: zap.NewNop()}))
}

func newClient(key string, endpoints []string, config *tls.Config, isLister bool) *client {
	own := &client{key: key, progressed: make(chan struct{}, 1), reconnected: make(chan struct{}, 1)}
	own.etcd = connect(endpoints, config, grpc.WithChainStreamInterceptor(own.countWatchStreams))
	own.lease = dial.Must(own.etcd.Grant(ctx, int64(*ttl))).ID
	go own.keepAlive(dial.Must(own.etcd.KeepAlive(ctx, own.lease)))
	go own.follow(own.etcd.Watch(ctx, key, v3.WithRev(own.put())))
	go own.listOnReconnect(isLister)
	return own
}

// countWatchStreams notices the reconnections that etcd's client hides.
func (own *client) countWatchStreams(ctx context.Context, description *grpc.StreamDesc, connection *grpc.ClientConn,
	method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := open(ctx, description, connection, method, options...)
	if err == nil && method == "/etcdserverpb.Watch/Watch" {
		own.streams.Add(1)
		signal(own.reconnected)
	}
	return stream, err
}

func (own *client) listOnReconnect(isLister bool) {
	for range own.reconnected {
		streams := own.streams.Load()
		if isLister && streams > 1 {
			retry(listTimeout, func(ctx context.Context) (*v3.GetResponse, error) {
				return own.etcd.Get(ctx, listPrefix, v3.WithPrefix())
			})
		}
		own.listedStreams.Store(streams)
		signal(own.progressed)
	}
}

func (own *client) keepAlive(responses <-chan *v3.LeaseKeepAliveResponse) {
	for range responses {
	}
	own.leaseEnded.Store(true)
}

func (own *client) follow(watch v3.WatchChan) {
	for response := range watch {
		for _, event := range dial.Must(response.Events, response.Err()) {
			own.watched.Store(event.Kv.ModRevision)
		}
		signal(own.progressed)
	}
}

// put returns the revision of the write.
func (own *client) put() int64 {
	header := retry(callTimeout, func(ctx context.Context) (*v3.PutResponse, error) {
		return own.etcd.Put(ctx, own.key, smallValue)
	}).Header
	own.memberID.Store(header.MemberId)
	return header.Revision
}

// write puts on schedule until stop is closed. A put that is due during another one waits for it.
func (own *client) write(due time.Time, interval time.Duration, stop <-chan struct{}) {
	for ; ; due = due.Add(interval) {
		select {
		case <-stop:
			return
		case <-time.After(time.Until(due)):
		}
		own.put()
		own.puts = append(own.puts, put{due, time.Since(due)})
	}
}

// awaitRecovery returns when a put has succeeded, the watch has delivered it, a renewal of the lease
// has had a response, and no list is in flight.
func (own *client) awaitRecovery() {
	revision := own.put()
	retry(callTimeout, func(ctx context.Context) (*v3.LeaseKeepAliveResponse, error) {
		response, err := own.etcd.KeepAliveOnce(ctx, own.lease)
		if err == rpctypes.ErrLeaseNotFound {
			return nil, nil
		}
		return response, err
	})
	for own.watched.Load() < revision || own.listedStreams.Load() < own.streams.Load() {
		<-own.progressed
	}
}
