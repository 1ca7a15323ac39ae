package main

import (
	"context"
	"math/rand/v2"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	v3 "go.etcd.io/etcd/client/v3"
)

const watchedPrefix = "w/"

// watchStream bypasses the client's watcher, which creates one watch at a time.
type watchStream struct{ pb.Watch_WatchClient }

func (c client) openWatchStream(lifetime context.Context) watchStream {
	return watchStream{must(pb.NewWatchClient(c.ActiveConnection()).Watch(lifetime))}
}

// exchange sends count requests while it receives and checks as many responses.
func (s watchStream) exchange(count int, requestAt func(int) *pb.WatchRequest, check func(*pb.WatchResponse)) {
	together(func() {
		for index := range count {
			must(0, s.Send(requestAt(index)))
		}
	}, repeated(count, func() { check(must(s.Recv())) }))
}

func (s watchStream) create(count int, rangeAt func(index int) (key, end string)) {
	s.exchange(count, func(index int) *pb.WatchRequest {
		key, end := rangeAt(index)
		request := &pb.WatchCreateRequest{Key: []byte(key), RangeEnd: []byte(end)}
		return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}
	}, func(response *pb.WatchResponse) {
		expect("watch created", response.Created && !response.Canceled, true)
	})
}

func (s watchStream) cancel(count int) {
	s.exchange(count, func(id int) *pb.WatchRequest {
		request := &pb.WatchCancelRequest{WatchId: int64(id)}
		return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: request}}
	}, func(response *pb.WatchResponse) { expect("watch cancelled", response.Canceled, true) })
}

func (s watchStream) requestProgress() {
	request := &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}
	must(0, s.Send(&pb.WatchRequest{RequestUnion: request}))
	expect("watch ID of a progress notification", must(s.Recv()).WatchId, -1)
}

func watchRows() {
	c := connect(*endpoint)
	manyWatchRows(c)
	row("open and close 10k streams", func() {
		concurrently(50, scaled(10_000), func(index int) {
			lifetime, cancel := context.WithCancel(ctx)
			defer cancel()
			c.openWatchStream(lifetime).create(1, func(int) (string, string) {
				return keyAt(watchedPrefix, index), ""
			})
		})
	})
	replayRows(c)
}

func manyWatchRows(c client) {
	watches, puts := scaled(50_000), scaled(10_000)
	order := rand.New(rand.NewPCG(*seed, 0)).Perm(watches)
	keyOf := func(index int) string { return keyAt(watchedPrefix, order[index]) }
	withWatches := func(kind string, rangeAt func(int) (string, string), rows func(watchStream)) {
		stream := c.openWatchStream(ctx)
		step("create 50k watches of "+kind, func() { stream.create(watches, rangeAt) })
		rows(stream)
		step("cancel 50k watches of "+kind, func() { stream.cancel(watches) })
	}
	putRow := func(title string) func(watchStream) {
		return func(stream watchStream) {
			row(title, func() {
				together(func() { c.putEach(watchedPrefix, puts, tinyBytes) },
					repeated(puts, func() { expect("events", len(must(stream.Recv()).Events), 1) }))
			})
		}
	}
	withWatches("keys", func(index int) (string, string) { return keyOf(index), "" },
		putRow("10k puts among 50k watched keys"))
	withWatches("ranges", func(index int) (string, string) { return keyOf(index), keyOf(index) + "z" },
		putRow("10k puts among 50k watched ranges"))
	withWatches("one prefix",
		func(int) (string, string) { return watchedPrefix, v3.GetPrefixRangeEnd(watchedPrefix) },
		func(stream watchStream) {
			row("200 progress requests for 50k watches", repeated(200, stream.requestProgress))
		})
}

func replayRows(c client) {
	const versions = 2
	keys, fromStart := scaled(100_000), v3.WithRev(c.revision()+1)
	for range versions {
		c.fill(listPrefix, keys, smallBytes)
	}
	row("replay 200k events", func() { c.openWatchers(1, listPrefix, versions*keys, fromStart)() })
	row("replay 200k events with prev_kv", func() {
		c.openWatchers(1, listPrefix, versions*keys, fromStart, v3.WithPrevKV())()
	})
	row("10 sequential replays of one key", func() {
		for at := range 10 {
			c.openWatchers(1, keyAt(listPrefix, keys-1-at), versions, fromStart)()
		}
	})
	row("500 concurrent replays of one key", func() {
		c.openWatchers(500, keyAt(listPrefix, keys-1), versions, fromStart)()
	})
}
