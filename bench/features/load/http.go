package main

import (
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/websocket"
)

const (
	megabyte = 1_000_000
	// Both servers write to their backend at least once per second.
	backendFlushWait = 1500 * time.Millisecond
)

func encoded(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// The next functions return JSON fields without braces.

func keyField(key string) string { return fmt.Sprintf(`"key":"%s"`, encoded(key)) }

func putFields(key string, meanBytes int) string {
	return fmt.Sprintf(`%s,"value":"%s"`, keyField(key), encoded(valueOf(key, meanBytes)))
}

func prefixFields(prefix string) string {
	return fmt.Sprintf(`%s,"range_end":"%s"`, keyField(prefix), encoded(v3.GetPrefixRangeEnd(prefix)))
}

func gatewayCall(path, fields string) httpRequest {
	return httpRequest{method: "POST", url: *endpoint + "/v3/" + path, body: "{" + fields + "}"}
}

func httpRows() {
	c, keys := connect(*endpoint), scaled(100_000)
	empty := c.revision()
	c.fill(listPrefix, keys, smallBytes)
	gatewayRows(c, keys)
	gatewayWatchRows(c, keys, empty)
	monitoringRows(c)
}

func gatewayRows(c client, keys int) {
	// The mean size of a single value would depend on the seed.
	const largeKeys = 10
	var puts, gets []httpRequest
	for index := range min(largeKeys, scaled(50)) {
		key := keyAt("large/", index)
		puts = append(puts, gatewayCall("kv/put", putFields(key, megabyte)))
		gets = append(gets, gatewayCall("kv/range", keyField(key)))
	}
	step("50 puts of 1 MB", func() {
		concurrently(2, scaled(50), func(at int) { puts[at%len(puts)].expect(`"header"`, 1) })
	})
	c.expectKey(keyAt("large/", 0), megabyte)
	row("100 gets of 1 MB", func() {
		concurrently(2, scaled(100), func(at int) { gets[at%len(gets)].expect(`"value"`, 1) })
	})
	row("3 lists of 100k", gatewayCall("kv/range", prefixFields(listPrefix)).load(1, 3, `"value"`, keys))

	var operations []string
	for index := range operationsPerTxn {
		operations = append(operations, `{"request_put":{`+putFields(keyAt("txn/", index), smallBytes)+`}}`)
	}
	large := gatewayCall("kv/txn", `"success":[`+strings.Join(operations, ",")+`]`)
	row("300 txns of 128 puts", large.load(fewCallers, scaled(300), "response_put", operationsPerTxn))
	exists := keyField(keyAt(listPrefix, 0)) + `,"target":"VERSION","result":"GREATER","version":"0"`
	small := gatewayCall("kv/txn", `"compare":[{`+exists+`}],"success":[`+operations[0]+`]`)
	row("5k small txns", small.load(32, scaled(5000), "response_put", 1))
	keepAlive := gatewayCall("lease/keepalive", fmt.Sprintf(`"ID":"%d"`, c.grantLeases(1)[0]))
	row("5k keep-alives", keepAlive.load(32, scaled(5000), `"TTL"`, 1))
}

func receive(socket *websocket.Conn) (message []byte) {
	must(0, websocket.Message.Receive(socket, &message))
	return message
}

// openWebSocket returns when the watch has been created.
func openWebSocket(watch httpRequest) *websocket.Conn {
	socket := must(websocket.Dial(strings.Replace(watch.url, "http", "ws", 1), "", *endpoint))
	must(0, websocket.Message.Send(socket, watch.body))
	expect("watch created", strings.Contains(string(receive(socket)), `"created"`), true)
	return socket
}

func gatewayWatchRows(c client, keys int, empty int64) {
	replay := gatewayCall("watch", fmt.Sprintf(`"create_request":{%s,"start_revision":%d}`, prefixFields(listPrefix), empty+1))
	row("watch replays 100k", func() { awaitLines(replay.open(), `"kv"`, keys) })

	live, puts := gatewayCall("watch", `"create_request":{`+prefixFields("live/")+`}`), scaled(2000)
	write := func() { c.putEach("live/", puts, smallBytes) }
	row("50 watchers, 2k puts", func() {
		fanOut(live.open, write, func(response *http.Response) { awaitLines(response, `"kv"`, puts) })
	})
	row("50 WebSockets, 2k puts", func() {
		fanOut(func() *websocket.Conn { return openWebSocket(live) }, write, func(socket *websocket.Conn) {
			defer socket.Close()
			awaitMessages(func() []byte { return receive(socket) }, `"kv"`, puts)
		})
	})
	row("open 1,000 WebSockets", func() {
		concurrently(10, scaled(1000), func(int) { openWebSocket(live).Close() })
	})
}

func monitoringRows(c client) {
	const hasLeader = "\netcd_server_has_leader 1\n"
	metrics, readyz := httpGet(*endpoint+"/metrics"), httpGet(*endpoint+"/readyz")
	row("200 /metrics", metrics.load(1, scaled(200), hasLeader, 1))
	metrics.header = http.Header{"Accept-Encoding": {"gzip"}}
	row("200 /metrics, gzip accepted", repeated(scaled(200), func() {
		response := metrics.open()
		defer response.Body.Close()
		body := response.Body
		if response.Header.Get("Content-Encoding") == "gzip" {
			body = must(gzip.NewReader(body))
		}
		expectIn(body, hasLeader, 1)
	}))
	row("2k /health", httpGet(*endpoint+"/health").load(1, scaled(2000), `"true"`, 1))
	row("2k /readyz", readyz.load(1, scaled(2000), "ok", 1))

	const title = "500 /readyz, first key of 1 MB"
	if isSelected(title) {
		c.put("a", megabyte)
		time.Sleep(backendFlushWait)
		step(title, readyz.load(1, scaled(500), "ok", 1))
	}
}
