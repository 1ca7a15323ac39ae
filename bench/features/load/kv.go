package main

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	v3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"
)

// etcd's default limit.
const operationsPerTxn = 128

func kvRows() {
	c, keys := connect(*endpoint), scaled(100_000)
	empty := c.revision()
	step("800 txns of 125 puts", func() { c.fill(listPrefix, keys, smallBytes) })
	filled := c.revision()
	txnRows(c, keys)
	listRows(c, keys, empty, filled)
	historyRows(c, keys, filled)
	largeValueRows(c)
	gzipRows(keys)
	deleteRows(c, keys)
}

func txnRows(c client, keys int) {
	write := []v3.Op{v3.OpPut("written", "")}
	commit := func(txn v3.Op) *v3.TxnResponse {
		response := must(c.Do(ctx, txn)).Txn()
		expect("transaction succeeded", response.Succeeded, true)
		return response
	}
	txnRow := func(title string, work func(keyOf func(operation int) string)) {
		row(title, func() {
			concurrently(fewCallers, scaled(800), func(txn int) {
				work(func(at int) string { return randomKey(listPrefix, keys, txn*operationsPerTxn+at) })
			})
		})
	}
	txnRow("800 txns of 128 gets", func(keyOf func(int) string) {
		var gets []v3.Op
		for at := range operationsPerTxn {
			gets = append(gets, v3.OpGet(keyOf(at)))
		}
		last := commit(v3.OpTxn(nil, gets, nil)).Responses[operationsPerTxn-1]
		expectValue(last.GetResponseRange().Kvs[0], smallBytes)
	})
	txnRow("800 txns of 128 comparisons", func(keyOf func(int) string) {
		var comparisons []v3.Cmp
		for at := range operationsPerTxn {
			comparisons = append(comparisons, v3.Compare(v3.Value(keyOf(at)), "!=", "x"))
		}
		commit(v3.OpTxn(comparisons, write, nil))
	})
	txnRow("800 txns nested 30 deep", func(keyOf func(int) string) {
		txn := write[0]
		for depth := range 30 {
			exists := v3.Compare(v3.Version(keyOf(depth)), ">", 0)
			txn = v3.OpTxn([]v3.Cmp{exists}, []v3.Op{v3.OpPut(keyAt("nested/", depth), "v"), txn}, nil)
		}
		commit(txn)
	})
	compareAll := func(comparison v3.Cmp) func() {
		return repeated(5, func() { commit(v3.OpTxn([]v3.Cmp{comparison.WithPrefix()}, write, nil)) })
	}
	row("5 comparisons of 100k revisions", compareAll(v3.Compare(v3.ModRevision(listPrefix), ">", 0)))
	row("5 comparisons of 100k values", compareAll(v3.Compare(v3.Value(listPrefix), "!=", "x")))
}

func listRows(c client, keys int, empty, filled int64) {
	lastKey := keyAt(listPrefix, keys-1)
	sorted := func(count int, target v3.SortTarget, order v3.SortOrder) func() {
		compare := func(a, b *mvccpb.KeyValue) int {
			if order == v3.SortDescend {
				a, b = b, a
			}
			switch target {
			case v3.SortByKey:
				return bytes.Compare(a.Key, b.Key)
			case v3.SortByValue:
				return bytes.Compare(a.Value, b.Value)
			default:
				return cmp.Compare(a.ModRevision, b.ModRevision)
			}
		}
		options := []v3.OpOption{v3.WithSort(target, order)}
		if count < keys {
			options = append(options, v3.WithLimit(int64(count)))
		}
		return repeated(5, func() {
			expect("sorted", slices.IsSortedFunc(c.listValues(count, options...), compare), true)
		})
	}
	row("5 lists of 100k", repeated(5, func() { c.listValues(keys) }))
	row("5 lists, keys only", repeated(5, func() {
		last := c.list(keys, v3.WithKeysOnly())[keys-1]
		expect("last key and value", string(last.Key)+string(last.Value), lastKey)
	}))
	row("5 lists, descending", sorted(keys, v3.SortByKey, v3.SortDescend))
	row("5 lists by mod revision", sorted(keys, v3.SortByModRevision, v3.SortDescend))
	row("5 lists by value", sorted(keys, v3.SortByValue, v3.SortAscend))
	row("5 times the last key", repeated(5, func() {
		expect("last key", string(c.listValues(1, v3.WithLastKey()...)[0].Key), lastKey)
	}))
	row("5 times the first created key", repeated(5, func() {
		expect("create revision", c.listValues(1, v3.WithFirstCreate()...)[0].CreateRevision, empty+1)
	}))
	row("5 times the top 10 by value", sorted(10, v3.SortByValue, v3.SortDescend))
	row("5 lists filtered to none", repeated(5, func() { c.list(0, v3.WithMinModRev(filled+1)) }))
	row("100 counts", repeated(100, func() { c.expectCount(listPrefix, keys) }))
}

func historyRows(c client, keys int, filled int64) {
	step("overwrite 100k with prev_kv", func() { c.fill(listPrefix, keys, smallBytes, v3.WithPrevKV()) })
	old := v3.WithRev(filled)
	listOld := func(count int, options ...v3.OpOption) func() {
		return func() { expect("version", c.listValues(count, append(options, old)...)[0].Version, 1) }
	}
	row("5 lists at an old revision", repeated(5, listOld(keys)))
	row("100 first pages at an old revision", repeated(100, listOld(100, v3.WithLimit(100))))
	row("20k gets at an old revision", func() { c.getAtRandom(scaled(20_000), keys, old) })

	hotKey := keyAt("hot/", 0)
	concurrently(manyCallers, scaled(25_000), func(int) { c.put(hotKey, 1) })
	oldest := v3.WithRev(c.get(hotKey).Kvs[0].CreateRevision)
	row("10k gets of the oldest of 25k versions", func() {
		concurrently(manyCallers, scaled(10_000), func(int) {
			expect("version", c.get(hotKey, oldest).Kvs[0].Version, 1)
		})
	})
}

func largeValueRows(c client) {
	const keys = 20
	for _, kilobytes := range []int{100, 1000} {
		c.putEach("large/", keys, kilobytes*1000)
		row(fmt.Sprintf("300 MB in gets of %d KB", kilobytes), func() {
			concurrently(fewCallers, scaled(300_000/kilobytes), func(request int) {
				c.expectKey(keyAt("large/", request%keys), kilobytes*1000)
			})
		})
	}
}

func gzipRows(keys int) {
	compress := grpc.WithDefaultCallOptions(grpc.UseCompressor(gzip.Name))
	c := connectWith(*endpoint, v3.Config{DialOptions: []grpc.DialOption{compress}})
	row("gzip, 5k puts of 1 KB", func() { c.putEach("gzip/", scaled(5000), 1000) })
	row("gzip, 5k gets", func() { c.getAtRandom(scaled(5000), keys) })
	row("gzip, list of 100k", func() { c.listValues(keys) })
}

func deleteRows(c client, keys int) {
	previous := []v3.OpOption{v3.WithPrevKV()}
	deletions := []struct {
		title                       string
		watchers                    int
		deleteOptions, watchOptions []v3.OpOption
	}{
		{title: "delete 100k"},
		{title: "delete 100k with prev_kv", deleteOptions: previous},
		{title: "delete 100k, 5 watchers", watchers: 5},
		{title: "delete 100k, 5 watchers with prev_kv", watchers: 5, watchOptions: previous},
	}
	for at, deletion := range deletions {
		// The first deletion leaves the tombstones for a later row.
		if at > 0 && !isSelected(deletion.title) {
			continue
		}
		prefix := fmt.Sprintf("deleted%d/", at)
		c.fill(prefix, keys, smallBytes)
		awaitEvents := c.openWatchers(deletion.watchers, prefix, keys, deletion.watchOptions...)
		step(deletion.title, func() {
			response := must(c.Delete(ctx, prefix, append(deletion.deleteOptions, v3.WithPrefix())...))
			expect("deleted keys", int(response.Deleted), keys)
			if deletion.deleteOptions != nil {
				expect("previous values", len(response.PrevKvs), keys)
			}
			awaitEvents()
		})
	}
	row("100 empty lists over 100k tombstones", repeated(100, func() {
		expect("keys", len(c.get("deleted0/", v3.WithPrefix(), v3.WithLimit(1)).Kvs), 0)
	}))
	row("20k single deletes", func() {
		concurrently(manyCallers, scaled(20_000), func(index int) {
			expect("deleted keys", must(c.Delete(ctx, keyAt(listPrefix, index))).Deleted, 1)
		})
	})
	row("compact the history", func() {
		revision := c.revision()
		must(c.Compact(ctx, revision, v3.WithCompactPhysical()))
		_, err := c.Get(ctx, "none", v3.WithRev(revision-1))
		expect("read before the compaction", err, rpctypes.ErrCompacted)
	})
}
