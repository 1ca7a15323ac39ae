package main

import v3 "go.etcd.io/etcd/client/v3"

// These scripts expect 100,000 keys below listPrefix.

func forwardingRows(c client, proxy string) {
	keys := scaled(100_000)
	row(proxy+", 20k puts", func() { c.putEach("proxied/", scaled(20_000), smallBytes) })
	row(proxy+", 20k gets", func() { c.getAtRandom(scaled(20_000), keys) })
	row(proxy+", 2k sequential gets", func() {
		for index := range scaled(2000) {
			c.expectKey(keyAt(listPrefix, index), smallBytes)
		}
	})
	row(proxy+", 5 lists of 100k", repeated(5, func() { c.listValues(keys) }))
	row(proxy+", 300 puts of 500 KB", func() {
		concurrently(fewCallers, scaled(300), func(at int) { c.put(keyAt("large/", at%20), 500_000) })
		c.expectKey(keyAt("large/", 0), 500_000)
	})
	row(proxy+", 1,000 connections", func() {
		concurrently(10, scaled(1000), func(index int) {
			own := connect(*endpoint)
			defer own.Close()
			own.expectKey(keyAt(listPrefix, index), smallBytes)
		})
	})
}

func tcpGatewayRows() { forwardingRows(connect(*endpoint), "TCP gateway") }

func grpcProxyRows() {
	c, member := connect(*endpoint), connect(*direct)
	forwardingRows(c, "gRPC proxy")
	row("gRPC proxy, 20k cached gets", func() {
		c.getAtRandom(scaled(20_000), scaled(1000), v3.WithSerializable())
	})
	row("gRPC proxy, 200 watchers, 1,000 puts", func() {
		awaitEvents := c.openWatchers(200, "live/", scaled(1000))
		together(awaitEvents, func() { member.putEach("live/", scaled(1000), smallBytes) })
	})
	row("gRPC proxy, watch replays 100k", func() {
		c.openWatchers(1, listPrefix, scaled(100_000), v3.WithRev(1))()
	})
	row("gRPC proxy, 2k distinct watches", func() {
		concurrently(20, scaled(2000), func(index int) {
			first := <-c.Watch(ctx, keyAt(watchedPrefix, index), v3.WithCreatedNotify())
			expect("watch created", first.Created, true)
		})
	})
	ids := member.grantLeases(scaled(2000))
	row("gRPC proxy, 2k keep-alives", func() { c.renewLeases(ids) })
}
