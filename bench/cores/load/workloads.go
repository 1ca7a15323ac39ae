package main

import (
	cryptorand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"bench/lib/dial"

	v3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	prefix = "/registry/objects/"
	// Requests in flight.
	smallCallers, swapCallers, connectCallers = 600, 300, 64
	// Swaps wait while this many events are undelivered, so that the watchers receive live events.
	pendingEventsMax = 3000
	putsPerFill      = 50
)

var tlsConfig = sync.OnceValue(dial.TLSConfig)

var value = sync.OnceValue(func() string {
	bytes := make([]byte, *valueBytes)
	cryptorand.Read(bytes)
	return string(bytes)
})

func connect() *v3.Client {
	return dial.Must(v3.New(v3.Config{Endpoints: []string{*endpoint}, TLS: tlsConfig(), Logger: zap.NewNop()}))
}

func connectAll() []*v3.Client {
	clients := make([]*v3.Client, *connections)
	for at := range clients {
		clients[at] = connect()
	}
	return clients
}

// object is a key with the revision of its last write.
type object struct {
	key      string
	revision int64
}

func fill(client *v3.Client) []object {
	objects := make([]object, *keyCount)
	for first := 0; first < len(objects); first += putsPerFill {
		batch := objects[first:min(first+putsPerFill, len(objects))]
		var operations []v3.Op
		for at := range batch {
			batch[at].key = fmt.Sprintf("%s%06d", prefix, first+at)
			operations = append(operations, v3.OpPut(batch[at].key, value()))
		}
		revision := dial.Must(client.Txn(ctx).Then(operations...).Commit()).Header.Revision
		for at := range batch {
			batch[at].revision = revision
		}
	}
	return objects
}

// onRandomKeys spreads the callers over the connections.
func onRandomKeys(call func(client *v3.Client, key string)) workload {
	clients := connectAll()
	objects := fill(clients[0])
	return concurrently(smallCallers, func(caller int) {
		call(clients[caller%len(clients)], objects[rand.N(len(objects))].key)
	})
}

func puts() workload {
	return onRandomKeys(func(client *v3.Client, key string) { dial.Must(client.Put(ctx, key, value())) })
}

func gets() workload {
	return onRandomKeys(func(client *v3.Client, key string) { dial.Must(client.Get(ctx, key)) })
}

// watchAll opens one watch on each client, and reports the number of events in each response.
func watchAll(clients []*v3.Client, received func(events int), options ...v3.OpOption) {
	for _, client := range clients {
		responses := client.Watch(ctx, prefix, append(options, v3.WithCreatedNotify())...)
		<-responses
		go func() {
			for response := range responses {
				received(len(dial.Must(response.Events, response.Err())))
			}
		}()
	}
}

// swaps updates objects as Kubernetes does: by compare-and-swap, while each connection watches all
// of them with their previous values.
func swaps() workload {
	clients := connectAll()
	objects := fill(clients[0])
	var pending atomic.Int64
	watchAll(clients, func(events int) { pending.Add(-int64(events)) }, v3.WithPrefix(), v3.WithPrevKV())
	waitForEvents := func(pendingMax int64) {
		for pending.Load() > pendingMax {
			time.Sleep(time.Millisecond)
		}
	}
	run := concurrently(swapCallers, func(caller int) {
		waitForEvents(pendingEventsMax)
		// Each caller has objects of its own, so no comparison fails.
		own := &objects[caller+swapCallers*rand.N(len(objects)/swapCallers)]
		pending.Add(int64(len(clients)))
		response := dial.Must(clients[caller%len(clients)].Txn(ctx).
			If(v3.Compare(v3.ModRevision(own.key), "=", own.revision)).
			Then(v3.OpPut(own.key, value())).Else(v3.OpGet(own.key)).Commit())
		if !response.Succeeded {
			fail("the comparison of %s failed", own.key)
		}
		own.revision = response.Header.Revision
	})
	return func(operations int) {
		run(operations)
		waitForEvents(0)
	}
}

// lists reads all objects, one list at a time on each connection.
func lists() workload {
	clients := connectAll()
	fill(clients[0])
	return concurrently(len(clients), func(caller int) {
		if listed := len(dial.Must(clients[caller].Get(ctx, prefix, v3.WithPrefix())).Kvs); listed != *keyCount {
			fail("a list has %d of %d keys", listed, *keyCount)
		}
	})
}

// events writes a key that every connection watches, and waits for all events before the next
// write. An operation is the delivery of one event.
func events() workload {
	var pending sync.WaitGroup
	watchAll(connectAll(), func(events int) { pending.Add(-events) })
	writer := connect()
	return func(operations int) {
		for range operations / *connections {
			pending.Add(*connections)
			dial.Must(writer.Put(ctx, prefix, value()))
			pending.Wait()
		}
	}
}

// connects opens a connection, reads one key, and closes the connection.
func connects() workload {
	return concurrently(connectCallers, func(int) {
		client := connect()
		defer client.Close()
		dial.Must(client.Get(ctx, prefix))
	})
}
