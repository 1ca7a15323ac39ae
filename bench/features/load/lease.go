package main

import v3 "go.etcd.io/etcd/client/v3"

func leaseRows() {
	c, count := connect(*endpoint), scaled(100_000)
	var ids []v3.LeaseID
	step("100k grants", func() { ids = c.grantLeases(count) })
	row("100k keep-alives on 10 streams", func() { c.renewLeases(ids) })
	row("10k KeepAliveOnce", func() {
		concurrently(manyCallers, scaled(10_000), func(index int) {
			expect("lease renewed", must(c.KeepAliveOnce(ctx, ids[index])).TTL > 0, true)
		})
	})
	row("20k TimeToLive", func() { c.readTimesToLive(ids[:scaled(20_000)]) })
	row("10 lists of 100k leases", repeated(10, func() {
		expect("leases", len(must(c.Leases(ctx)).Leases), count)
	}))
	row("5k revocations", func() {
		concurrently(manyCallers, scaled(5000), func(index int) { must(c.Revoke(ctx, ids[index])) })
		expect("TTL of a revoked lease", must(c.TimeToLive(ctx, ids[0])).TTL, -1)
	})

	large := ids[count-1]
	step("attach 100k keys to one lease", func() { c.fill(listPrefix, count, tinyBytes, v3.WithLease(large)) })
	row("10 lists of 100k attached keys", repeated(10, func() {
		expect("attached keys", len(must(c.TimeToLive(ctx, large, v3.WithAttachedKeys())).Keys), count)
	}))
	row("revoke a lease with 100k keys", func() {
		must(c.Revoke(ctx, large))
		c.expectCount(listPrefix, 0)
	})
	row("4k leases of 2 s expire", func() {
		awaitDeletions := c.openWatchers(1, "expiring/", scaled(4000), v3.WithFilterPut())
		concurrently(manyCallers, scaled(4000), func(index int) {
			must(c.Put(ctx, keyAt("expiring/", index), "", v3.WithLease(must(c.Grant(ctx, 2)).ID)))
		})
		awaitDeletions()
	})
}
