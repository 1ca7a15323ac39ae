// Go-client loads a member as ordinary Go programs do: clientv3 with its default options, all on one connection, beside
// a watch that must neither end nor miss an event. It prints one line a scenario and fails when anything went wrong.
//
// Usage: go-client [flags] HOST:PORT[,...] SCENARIO...
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	workers  = flag.Int("workers", 32, "callers at once, for puts, keep-alives and kubernetes")
	duration = flag.Duration("for", 30*time.Second, "how long puts go on")
	count    = flag.Int("count", 2000, "watches, keep-alives or objects")
	pause    = flag.Duration("pause", 50*time.Millisecond, "between two writes of a user")
	name     = flag.String("user", "", "NAME:PASSWORD to work under")
	patience = flag.Duration("patience", 2*time.Minute, "how long a scenario may take beside its own time")
)

// A scenario returns what it did, for the line that is printed.
type scenario func(ctx context.Context, client *clientv3.Client) (string, error)

var scenarios = map[string]scenario{
	"puts":       puts,
	"watches":    watches,
	"keepalives": keepAlives,
	"kubernetes": kubernetes,
	"metadata":   sentMetadata,
	"user":       user,
	"outages":    outages,
	"sessions":   sessions,
	"calls":      calls,
}

// unwitnessed scenarios outlive their connection, which the watch beside the others does not, or measure.
var unwitnessed = map[string]bool{"user": true, "outages": true, "sessions": true, "calls": true}

func main() {
	flag.Parse()
	if flag.NArg() < 2 {
		fmt.Fprintln(os.Stderr, "usage: go-client [flags] HOST:PORT SCENARIO...")
		os.Exit(2)
	}
	for _, scene := range flag.Args()[1:] {
		if err := run(flag.Arg(0), scene); err != nil {
			fmt.Printf("FAIL %s: %v\n", scene, err)
			os.Exit(1)
		}
	}
}

func run(endpoint, scene string) error {
	play, ok := scenarios[scene]
	if !ok {
		return fmt.Errorf("no such scenario")
	}
	config := clientv3.Config{Endpoints: strings.Split(endpoint, ",")}
	config.Username, config.Password, _ = strings.Cut(*name, ":")
	client, err := clientv3.New(config)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), *duration+*patience)
	defer cancel()
	if unwitnessed[scene] {
		done, err := play(ctx, client)
		if err == nil {
			fmt.Printf("ok %s: %s\n", scene, done)
		}
		return err
	}
	witness, err := startWitness(ctx, client)
	if err != nil {
		return err
	}
	started := time.Now()
	done, err := play(ctx, client)
	if err != nil {
		return fmt.Errorf("%w (the watch beside it: %v)", err, witness.state())
	}
	took := time.Since(started).Round(time.Millisecond)
	seen, err := witness.finish(ctx, client)
	if err != nil {
		return fmt.Errorf("%s, but the watch beside it: %w", done, err)
	}
	fmt.Printf("ok %s: %s in %v, %d events beside it\n", scene, done, took, seen)
	return nil
}

// inParallel runs work for 0 to n-1 with as many callers as the flag says, and returns the first error.
func inParallel(n int, work func(i int) error) error {
	next := make(chan int)
	failed := make(chan error, *workers)
	var group sync.WaitGroup
	for range *workers {
		group.Go(func() {
			for i := range next {
				if err := work(i); err != nil {
					failed <- err
					return
				}
			}
		})
	}
	var err error
	for i := 0; i < n && err == nil; i++ {
		select {
		case next <- i:
		case err = <-failed:
		}
	}
	close(next)
	group.Wait()
	if err == nil && len(failed) > 0 {
		err = <-failed
	}
	return err
}
