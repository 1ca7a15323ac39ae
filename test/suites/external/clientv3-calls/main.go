// Makes calls with clientv3 and its default retries, for test/suites/interop/clients/client-versions.test.ts.
// etcd.sh builds it with each etcd version. Usage: clientv3-calls ENDPOINTS [ROOT_PASSWORD]
// Each input line "ID KIND KEY" starts a call. Its output line is "ID", or "ID ERROR".
// "clientv3-calls driver" runs driver.go instead.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

// The channels of the watches, by key.
var watches sync.Map

func nextEvent(key string) error {
	responses, _ := watches.Load(key)
	for response := range responses.(etcd.WatchChan) {
		if response.Err() != nil || len(response.Events) > 0 {
			return response.Err()
		}
	}
	return fmt.Errorf("the watch has ended")
}

func call(client *etcd.Client, kind, key string) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	connection := client.ActiveConnection()
	elections := v3electionpb.NewElectionClient(connection)
	switch kind {
	case "put":
		_, err = client.Put(ctx, key, "value")
	case "get":
		_, err = client.Get(ctx, key)
	case "readTxn":
		_, err = client.Txn(ctx).Then(etcd.OpGet(key)).Commit()
	case "lock":
		_, err = v3lockpb.NewLockClient(connection).Lock(ctx, &v3lockpb.LockRequest{Name: []byte(key)})
	case "campaign":
		_, err = elections.Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte(key)})
	case "watch":
		// A watcher of its own opens a new stream, on the next endpoint.
		responses := etcd.NewWatcher(client).Watch(context.Background(), key, etcd.WithCreatedNotify())
		watches.Store(key, responses)
		if first := <-responses; !first.Created {
			err = fmt.Errorf("not created: %v", first.Err())
		}
	case "event":
		err = nextEvent(key)
	default:
		err = fmt.Errorf("unknown call %q", kind)
	}
	return err
}

func main() {
	if os.Args[1] == "driver" {
		drive()
		return
	}
	config := etcd.Config{Endpoints: strings.Split(os.Args[1], ",")}
	if len(os.Args) > 2 {
		config.Username, config.Password = "root", os.Args[2]
	}
	client, err := etcd.New(config)
	if err != nil {
		panic(err)
	}
	for {
		var id, kind, key string
		if _, err := fmt.Scanln(&id, &kind, &key); err != nil {
			return
		}
		go func() {
			if err := call(client, kind, key); err != nil {
				fmt.Println(id, err)
			} else {
				fmt.Println(id)
			}
		}()
	}
}
