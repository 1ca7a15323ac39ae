package main

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	v3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/metadata"
)

const (
	// Most rows read keys with this prefix, whose values have this mean size.
	listPrefix = "k/"
	smallBytes = 256
	tinyBytes  = 64

	putsPerFill = 125
	// Concurrent requests, if they are small, and if they are large.
	manyCallers = 100
	fewCallers  = 4
)

// client adds the operations that several scripts use. Each checks its result.
type client struct{ *v3.Client }

func connect(url string) client { return connectWith(url, v3.Config{}) }

func connectWith(url string, config v3.Config) client {
	config.Endpoints, config.Logger = []string{url}, zap.NewNop()
	return client{must(v3.New(config))}
}

func (c client) get(key string, options ...v3.OpOption) *v3.GetResponse {
	return must(c.Get(ctx, key, options...))
}

func (c client) revision() int64 { return c.get("none").Header.Revision }

func (c client) expectCount(prefix string, count int) {
	expect("keys below "+prefix, int(c.get(prefix, v3.WithPrefix(), v3.WithCountOnly()).Count), count)
}

func expectValue(kv *mvccpb.KeyValue, meanBytes int) {
	if expected := valueOf(string(kv.Key), meanBytes); string(kv.Value) != expected {
		expect("value of "+string(kv.Key), string(kv.Value), expected)
	}
}

func (c client) expectKey(key string, meanBytes int, options ...v3.OpOption) {
	kvs := c.get(key, options...).Kvs
	expect("keys", len(kvs), 1)
	expect("key", string(kvs[0].Key), key)
	expectValue(kvs[0], meanBytes)
}

// fill writes keys in transactions.
func (c client) fill(prefix string, count, meanBytes int, options ...v3.OpOption) {
	concurrently(fewCallers, (count+putsPerFill-1)/putsPerFill, func(batch int) {
		var puts []v3.Op
		for index := batch * putsPerFill; index < min(count, (batch+1)*putsPerFill); index++ {
			key := keyAt(prefix, index)
			puts = append(puts, v3.OpPut(key, valueOf(key, meanBytes), options...))
		}
		expect("responses", len(must(c.Txn(ctx).Then(puts...).Commit()).Responses), len(puts))
	})
}

func (c client) put(key string, meanBytes int) { must(c.Put(ctx, key, valueOf(key, meanBytes))) }

// putEach writes keys with one request each.
func (c client) putEach(prefix string, count, meanBytes int) {
	concurrently(manyCallers, count, func(index int) { c.put(keyAt(prefix, index), meanBytes) })
	c.expectKey(keyAt(prefix, count-1), meanBytes)
}

// getAtRandom reads among the first keys below listPrefix.
func (c client) getAtRandom(requests, keys int, options ...v3.OpOption) {
	concurrently(manyCallers, requests, func(request int) {
		c.expectKey(randomKey(listPrefix, keys, request), smallBytes, options...)
	})
}

// list reads listPrefix, and checks the number of keys.
func (c client) list(count int, options ...v3.OpOption) []*mvccpb.KeyValue {
	kvs := c.get(listPrefix, append(options, v3.WithPrefix())...).Kvs
	expect("listed keys", len(kvs), count)
	return kvs
}

// listValues also checks the outer values. Checking all would add the same time to both servers.
func (c client) listValues(count int, options ...v3.OpOption) []*mvccpb.KeyValue {
	kvs := c.list(count, options...)
	expectValue(kvs[0], smallBytes)
	expectValue(kvs[count-1], smallBytes)
	return kvs
}

// openWatchers watches a prefix, each time on its own stream. It returns a function that waits
// until every watcher has received the given number of events, and closes the streams.
func (c client) openWatchers(count int, prefix string, events int, options ...v3.OpOption) func() {
	watching, cancel := context.WithCancel(ctx)
	options = append(options, v3.WithPrefix(), v3.WithCreatedNotify())
	channels := make([]v3.WatchChan, count)
	concurrently(20, count, func(index int) {
		// The client opens one stream for each distinct set of metadata.
		stream := metadata.AppendToOutgoingContext(watching, "stream", fmt.Sprint(prefix, index))
		channels[index] = c.Watch(stream, prefix, options...)
		expect("watch created", (<-channels[index]).Created, true)
	})
	return func() {
		defer cancel()
		concurrently(count, count, func(index int) {
			received := 0
			for response := range channels[index] {
				if received += len(must(response.Events, response.Err())); received >= events {
					break
				}
			}
			expect("events", received, events)
		})
	}
}

func (c client) grantLeases(count int) []v3.LeaseID {
	const ttlSeconds = 3600
	ids := make([]v3.LeaseID, count)
	concurrently(200, count, func(index int) { ids[index] = must(c.Grant(ctx, ttlSeconds)).ID })
	return ids
}

// renewLeases sends one keep-alive for each lease, on ten streams, without waiting for responses.
func (c client) renewLeases(ids []v3.LeaseID) {
	const streams = 10
	concurrently(streams, streams, func(part int) {
		own := ids[part*len(ids)/streams : (part+1)*len(ids)/streams]
		stream := must(pb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(ctx))
		together(func() {
			for _, id := range own {
				must(0, stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)}))
			}
		}, repeated(len(own), func() { expect("lease renewed", must(stream.Recv()).TTL > 0, true) }))
		must(0, stream.CloseSend())
	})
}

func (c client) readTimesToLive(ids []v3.LeaseID) {
	concurrently(manyCallers, len(ids), func(index int) {
		response := must(c.TimeToLive(ctx, ids[index]))
		expect("lease", response.ID, ids[index])
		expect("lease alive", response.TTL > 0, true)
	})
}
