package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
)

var transport = &http.Transport{MaxIdleConnsPerHost: 1000, DisableCompression: true}

type httpRequest struct {
	method, url, body string
	header            http.Header
}

func httpGet(url string) httpRequest { return httpRequest{method: "GET", url: url} }

// open returns when the headers of a successful response have arrived.
func (r httpRequest) open() *http.Response {
	request := must(http.NewRequest(r.method, r.url, strings.NewReader(r.body)))
	if r.header != nil {
		request.Header = r.header
	}
	response := must(transport.RoundTrip(request))
	if response.StatusCode >= 300 {
		must(0, fmt.Errorf("%s %s: %s %s", r.method, r.url, response.Status, readAll(response.Body)))
	}
	return response
}

func readAll(body io.ReadCloser) []byte {
	defer body.Close()
	var all bytes.Buffer
	must(all.ReadFrom(body))
	return all.Bytes()
}

// expectIn checks how often the body contains the text.
func expectIn(body io.ReadCloser, text string, count int) {
	expect("occurrences of "+text, bytes.Count(readAll(body), []byte(text)), count)
}

func (r httpRequest) expect(text string, count int) { expectIn(r.open().Body, text, count) }

// load returns a function that sends the request many times, and checks each response.
func (r httpRequest) load(callers, requests int, text string, count int) func() {
	return func() { concurrently(callers, requests, func(int) { r.expect(text, count) }) }
}

// awaitMessages reads messages until they have contained the text count times.
func awaitMessages(next func() []byte, text string, count int) {
	received := 0
	for received < count {
		received += bytes.Count(next(), []byte(text))
	}
	expect("occurrences of "+text, received, count)
}

// awaitLines is awaitMessages for a streamed response, which it then closes.
func awaitLines(response *http.Response, text string, count int) {
	defer response.Body.Close()
	lines := bufio.NewReaderSize(response.Body, 64<<10)
	awaitMessages(func() []byte { return must(lines.ReadBytes('\n')) }, text, count)
}

// fanOut opens 50 streams, and runs write while it receives from each.
func fanOut[Stream any](open func() Stream, write func(), receive func(Stream)) {
	streams := make([]Stream, 50)
	for at := range streams {
		streams[at] = open()
	}
	together(write, func() { concurrently(len(streams), len(streams), func(at int) { receive(streams[at]) }) })
}
