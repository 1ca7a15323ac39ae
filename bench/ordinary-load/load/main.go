// The load of an ordinary cluster: each update reads a key and replaces it in a transaction, through
// a random member, and every member has a watcher. Prints one line of JSON for each period.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	prefix      = "/objects/"
	keyCount    = 2000
	inFlightMax = 1000
)

var (
	endpoints = flag.String("endpoints", "", "client addresses, separated by commas")
	rate      = flag.Int("rate", 50, "updates per second")
	seconds   = flag.Int("seconds", 60, "length of a period")
	periods   = flag.Int("periods", 3, "number of periods")
	value     = strings.Repeat("x", 4096)
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func update(client *clientv3.Client, key string) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	var revision int64
	for _, kv := range must(client.Get(ctx, key)).Kvs {
		revision = kv.ModRevision
	}
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
	must(client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, value)).Commit())
}

// runPeriod returns the sorted latencies in ms. Updates start on schedule even while a member
// pauses, each at a random point of its interval, so that concurrent generators do not synchronize.
func runPeriod(clients []*clientv3.Client) []float64 {
	latencies := make([]float64, *rate**seconds)
	slots := make(chan struct{}, inFlightMax)
	begin := time.Now()
	var group sync.WaitGroup
	for at := range latencies {
		due := (float64(at) + rand.Float64()) / float64(*rate) * float64(time.Second)
		time.Sleep(time.Duration(due) - time.Since(begin))
		start := time.Now()
		slots <- struct{}{}
		group.Go(func() {
			update(clients[rand.Intn(len(clients))], fmt.Sprint(prefix, rand.Intn(keyCount)))
			latencies[at] = time.Since(start).Seconds() * 1000
			<-slots
		})
	}
	group.Wait()
	slices.Sort(latencies)
	return latencies
}

func main() {
	flag.Parse()
	var clients []*clientv3.Client
	for _, endpoint := range strings.Split(*endpoints, ",") {
		client := must(clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()}))
		clients = append(clients, client)
		go func() {
			for range client.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithPrevKV()) {
			}
			log.Fatal("a watch has ended")
		}()
	}
	for range *periods {
		latencies := runPeriod(clients)
		count := len(latencies)
		result := map[string]float64{"p50Ms": latencies[count/2], "p99Ms": latencies[count*99/100], "longestMs": latencies[count-1]}
		must(0, json.NewEncoder(os.Stdout).Encode(result))
	}
}
