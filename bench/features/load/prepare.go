package main

import "strings"

// These scripts write the data for the rows that run.mjs runs itself.

func prepareKeys() {
	c := connect(*endpoint)
	c.fill(listPrefix, scaled(*keyCount), *valueBytes)
	c.expectCount(listPrefix, scaled(*keyCount))
}

// prepareEntries writes one Raft log entry for each key.
func prepareEntries() { connect(*endpoint).putEach("entry/", scaled(*keyCount), *valueBytes) }

func storeRows() { step("fill", prepareKeys) }

func prepareEtcdctl() {
	// Like the values of Kubernetes, these are not UTF-8.
	const binaryHeader = "k8s\x00\x0a\xe5\x01"
	c := connect(*endpoint)
	c.fill(listPrefix, scaled(100_000), smallBytes)
	c.fill("mirrored/", scaled(2000), smallBytes)
	c.put("large", megabyte)
	concurrently(manyCallers, scaled(10_000), func(index int) {
		key := keyAt("binary/", index)
		must(c.Put(ctx, key, strings.Repeat(binaryHeader+valueOf(key, 93), 30)))
	})
}
