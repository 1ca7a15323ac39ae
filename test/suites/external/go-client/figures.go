package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	firstPuts     = 2500
	warmRequests  = 5000
	separate      = 50
	separateFor   = 8 * time.Second
	figureObjects = 2000
	figureWorkers = 50
	readers       = 10
	readValues    = 10
	readBytes     = 512 * 1024
	delayedEvents = 50
	eventPause    = 100 * time.Millisecond
)

// A figure is what bench/scenarios/typical-clients.mjs compares.
type figure struct {
	Name  string  `json:"name"`
	Unit  string  `json:"unit"`
	Value float64 `json:"value"`
}

// figures measures what ordinary programs see of a cluster that has served no one yet: one caller in turn, some dozens of
// clients, a collection of Kubernetes objects, and events beside readers of everything.
func figures(ctx context.Context, client *clientv3.Client) (string, error) {
	measures := []func(context.Context, *clientv3.Client) ([]figure, error){
		oneCaller, separateClients, collection, eventDelay,
	}
	var all []figure
	for _, measure := range measures {
		found, err := measure(ctx, client)
		if err != nil {
			return "", err
		}
		all = append(all, found...)
	}
	text, err := json.Marshal(all)
	return string(text), err
}

// inTurn makes requests one after the other: how many a second, and the wait that one in a hundred exceeds.
func inTurn(name string, requests int, ask func() error) ([]figure, error) {
	waits := make([]time.Duration, requests)
	began := time.Now()
	for i := range waits {
		started := time.Now()
		if err := ask(); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		waits[i] = time.Since(started)
	}
	took := time.Since(began)
	return []figure{
		{name, "/s", float64(requests) / took.Seconds()},
		{name, "ms p99", percentile99(waits)},
	}, nil
}

func percentile99(waits []time.Duration) float64 {
	slices.Sort(waits)
	return float64(waits[len(waits)*99/100].Microseconds()) / 1000
}

func oneCaller(ctx context.Context, client *clientv3.Client) ([]figure, error) {
	put := func() error {
		_, err := client.Put(ctx, "figures/one", strings.Repeat("v", 100))
		return err
	}
	get := func() error {
		_, err := client.Get(ctx, "figures/one")
		return err
	}
	var all []figure
	for _, part := range []struct {
		name     string
		requests int
		ask      func() error
	}{
		{"one caller, first 2,500 puts", firstPuts, put},
		{"one caller, puts after that", warmRequests, put},
		{"one caller, linearizable gets", warmRequests, get},
	} {
		found, err := inTurn(part.name, part.requests, part.ask)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// separateClients have a connection each and put in turn.
func separateClients(ctx context.Context, client *clientv3.Client) ([]figure, error) {
	var total atomic.Int64
	end := time.Now().Add(separateFor)
	err := allAtOnce(separate, func(i int) error {
		own, err := clientv3.New(clientv3.Config{Endpoints: client.Endpoints()})
		if err != nil {
			return err
		}
		defer own.Close()
		for time.Now().Before(end) {
			if _, err := own.Put(ctx, fmt.Sprintf("figures/%d", i), strings.Repeat("v", 100)); err != nil {
				return err
			}
			total.Add(1)
		}
		return nil
	})
	return []figure{{"50 clients, a connection each, puts", "/s", float64(total.Load()) / separateFor.Seconds()}}, err
}

// collection is created, listed, updated and deleted as kube-apiserver does it.
func collection(ctx context.Context, client *clientv3.Client) ([]figure, error) {
	var objects []object
	value := strings.Repeat("v", objectsPadding)
	steps := []struct {
		name string
		work func() error
	}{
		{"created", func() error {
			return forEach(figureObjects, func(i int) error {
				isNew := clientv3.Compare(clientv3.ModRevision(objectKey(i)), "=", 0)
				return commit(client.Txn(ctx).If(isNew).Then(clientv3.OpPut(objectKey(i), value)))
			})
		}},
		{"listed ten times", func() error {
			for range 10 {
				var err error
				if objects, err = list(ctx, client); err != nil {
					return err
				}
			}
			return nil
		}},
		{"updated", func() error {
			return forEach(len(objects), func(i int) error {
				isSame := clientv3.Compare(clientv3.ModRevision(objects[i].key), "=", objects[i].revision)
				return commit(client.Txn(ctx).If(isSame).Then(clientv3.OpPut(objects[i].key, value+"2")))
			})
		}},
		{"deleted", func() error {
			return forEach(len(objects), func(i int) error {
				got, err := client.Get(ctx, objects[i].key)
				if err != nil {
					return err
				}
				isSame := clientv3.Compare(clientv3.ModRevision(objects[i].key), "=", got.Kvs[0].ModRevision)
				return commit(client.Txn(ctx).If(isSame).Then(clientv3.OpDelete(objects[i].key)))
			})
		}},
	}
	var all []figure
	for _, step := range steps {
		began := time.Now()
		if err := step.work(); err != nil {
			return nil, fmt.Errorf("objects %s: %w", step.name, err)
		}
		all = append(all, figure{"2,000 objects " + step.name, "ms", float64(time.Since(began).Milliseconds())})
	}
	return all, nil
}

// eventDelay is how long a put takes until a watcher has it, while ten others read everything again and again.
func eventDelay(ctx context.Context, client *clientv3.Client) ([]figure, error) {
	for i := range readValues {
		if _, err := client.Put(ctx, fmt.Sprintf("everything/%d", i), strings.Repeat("v", readBytes)); err != nil {
			return nil, err
		}
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	for range readers {
		go func() {
			for reading.Err() == nil {
				_, _ = client.Get(reading, "everything/", clientv3.WithPrefix())
			}
		}()
	}
	events := client.Watch(reading, "watched", clientv3.WithCreatedNotify())
	<-events
	waits := make([]time.Duration, delayedEvents)
	for i := range waits {
		started := time.Now()
		if _, err := client.Put(ctx, "watched", "value"); err != nil {
			return nil, err
		}
		if response := <-events; response.Err() != nil {
			return nil, response.Err()
		}
		waits[i] = time.Since(started)
		time.Sleep(eventPause)
	}
	slices.Sort(waits)
	half := float64(waits[len(waits)/2].Microseconds()) / 1000
	most := float64(waits[len(waits)-1].Microseconds()) / 1000
	return []figure{
		{"event beside ten readers of everything", "ms", half},
		{"event beside ten readers of everything", "ms at most", most},
	}, nil
}

func forEach(n int, work func(i int) error) error {
	var next atomic.Int64
	return allAtOnce(figureWorkers, func(int) error {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			if err := work(i); err != nil {
				return err
			}
		}
		return nil
	})
}

// allAtOnce runs work for 0 to n-1, each on its own, and returns an error if there was one.
func allAtOnce(n int, work func(i int) error) error {
	ended := make(chan error, n)
	for i := range n {
		go func() { ended <- work(i) }()
	}
	var failed error
	for range n {
		if err := <-ended; err != nil {
			failed = err
		}
	}
	return failed
}
