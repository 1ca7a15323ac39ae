package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const lastKey = "last"

// A witness watches every key on the client's own connection. It is a bare stream, since clientv3 would open a watch
// again without a word when the connection was cut.
type witness struct {
	seen atomic.Int64
	// ended has the error of the stream, or nil once the event of lastKey came.
	ended chan error
	first int64
}

func startWitness(ctx context.Context, client *clientv3.Client) (*witness, error) {
	now, err := client.Get(ctx, lastKey)
	if err != nil {
		return nil, err
	}
	stream, err := pb.NewWatchClient(client.ActiveConnection()).Watch(ctx)
	if err != nil {
		return nil, err
	}
	first := now.Header.Revision + 1
	create := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: first}
	request := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
	if err := stream.Send(request); err != nil {
		return nil, err
	}
	w := &witness{ended: make(chan error, 1), first: first}
	go func() { w.ended <- w.read(stream) }()
	return w, nil
}

// read checks that every revision comes, in order, up to the one that has lastKey.
func (w *witness) read(stream pb.Watch_WatchClient) error {
	next := w.first
	for {
		response, err := stream.Recv()
		if err != nil {
			return fmt.Errorf("ended after %d events: %w", w.seen.Load(), err)
		}
		if response.Canceled {
			return errors.New("cancelled: " + response.CancelReason)
		}
		for _, event := range response.Events {
			revision := event.Kv.ModRevision
			// A transaction has several events of one revision.
			if revision != next && revision != next-1 {
				return fmt.Errorf("revision %d came where %d was next", revision, next)
			}
			next = revision + 1
			w.seen.Add(1)
			if string(event.Kv.Key) == lastKey {
				return nil
			}
		}
	}
}

func (w *witness) state() error {
	select {
	case err := <-w.ended:
		return err
	default:
		return errors.New("lives")
	}
}

// finish puts a last key and waits for its event.
func (w *witness) finish(ctx context.Context, client *clientv3.Client) (int64, error) {
	if _, err := client.Put(ctx, lastKey, ""); err != nil {
		return 0, err
	}
	select {
	case err := <-w.ended:
		return w.seen.Load(), err
	case <-ctx.Done():
		return 0, fmt.Errorf("only %d events came", w.seen.Load())
	}
}
