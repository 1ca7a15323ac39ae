package main

import (
	"fmt"
	"net/http"
)

const v2Callers = 64

// v2Keys is the URL of the keys of a member or proxy.
type v2Keys string

func v2KeysAt(url string) v2Keys { return v2Keys(url + "/v2/keys/") }

func (keys v2Keys) request(method, path, form string) httpRequest {
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	return httpRequest{method: method, url: string(keys) + path, body: form, header: header}
}

func (keys v2Keys) get(path string) httpRequest { return httpGet(string(keys) + path) }

func (keys v2Keys) set(path string, meanBytes int) {
	keys.request("PUT", path, "value="+valueOf(path, meanBytes)).expect(`"set"`, 1)
}

// v2Path spreads keys over 100 directories.
func v2Path(directory string, index int) string {
	return keyAt(fmt.Sprintf("%s/%d/", directory, index%100), index)
}

func (keys v2Keys) fill(directory string, count int, query string) {
	concurrently(v2Callers, count, func(index int) { keys.set(v2Path(directory, index)+query, tinyBytes) })
}

func v2Rows() {
	keys, count := v2KeysAt(*endpoint), scaled(100_000)
	step("set 100k keys", func() { keys.fill("k", count, "") })
	row("5 recursive lists", keys.get("k?recursive=true").load(1, 5, `"value"`, count))
	row("5 sorted lists", keys.get("k?recursive=true&sorted=true").load(1, 5, `"value"`, count))
	row("10k in-order keys", keys.request("POST", "queue", "value=v").load(v2Callers, scaled(10_000), `"create"`, 1))

	largeKeys := min(20, scaled(500))
	step("500 sets of 100 KB", func() {
		concurrently(fewCallers, scaled(500), func(at int) { keys.set(keyAt("large/", at%largeKeys), 100_000) })
	})
	row("1,000 gets of 100 KB", func() {
		concurrently(fewCallers, scaled(1000), func(at int) {
			keys.get(keyAt("large/", at%largeKeys)).expect(`"value"`, 1)
		})
	})
	v2WatchRows(keys)
	row("recursive delete of 100k", func() {
		keys.request("DELETE", "k?recursive=true", "").expect(`"delete"`, 1)
	})
}

func v2WatchRows(keys v2Keys) {
	row("50 streams, 1,000 sets", func() {
		sets := scaled(1000)
		fanOut(keys.get("streamed?wait=true&recursive=true&stream=true").open,
			repeated(sets, func() { keys.set("streamed/key", 1) }),
			func(response *http.Response) { awaitLines(response, `"set"`, sets) })
	})
	row("200 long polls, 50 rounds", repeated(scaled(50), func() {
		polls := make([]*http.Response, 200)
		concurrently(20, len(polls), func(at int) { polls[at] = keys.get("polled?wait=true").open() })
		keys.set("polled", 1)
		concurrently(20, len(polls), func(at int) { expectIn(polls[at].Body, `"set"`, 1) })
	}))
	row("20k keys of 1 s expire", func() {
		keys.fill("expiring", scaled(20_000), "?ttl=1")
		keys.set("last?ttl=1", 1)
		keys.get("last?wait=true").expect(`"expire"`, 1)
		keys.get("expiring?recursive=true").expect(`"value"`, 0)
	})
}

func v2ProxyRows() {
	keys, count := v2KeysAt(*endpoint), scaled(100_000)
	v2KeysAt(*direct).fill("k", count, "")
	row("proxy, 10k sets", func() { keys.fill("proxied", scaled(10_000), "") })
	row("proxy, 10k gets", func() {
		concurrently(v2Callers, scaled(10_000), func(index int) {
			path := v2Path("k", index)
			keys.get(path).expect(valueOf(path, tinyBytes), 1)
		})
	})
	row("proxy, 5 lists of 100k", keys.get("k?recursive=true").load(1, 5, `"value"`, count))
}
