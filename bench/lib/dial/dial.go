// Package dial has what the load generators that open many connections share: the TLS flags, and
// health checks on new connections.
package dial

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"syscall"
	"time"
)

const healthCheckPause = 250 * time.Millisecond

var (
	caFile   = flag.String("ca", "", "CA of the servers; without it, connections are plain")
	certFile = flag.String("cert", "", "client certificate")
	keyFile  = flag.String("key", "", "key of the client certificate")
)

// Must returns the value, or exits with the error.
func Must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, "load generator:", err)
		os.Exit(1)
	}
	return value
}

// TLSConfig returns the settings that the flags select, or nil for plain connections. It has no
// session cache, so every handshake is a full one, as with etcd's client.
func TLSConfig() *tls.Config {
	if *caFile == "" {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(Must(os.ReadFile(*caFile)))
	if *certFile != "" {
		config.Certificates = []tls.Certificate{Must(tls.LoadX509KeyPair(*certFile, *keyFile))}
	}
	return config
}

// checkHealth returns when the member is healthy or not running, or when ctx ends. It retries other
// failures, so that a member gains nothing by rejecting a check.
func checkHealth(ctx context.Context, url string, transport *http.Transport) {
	for ; ctx.Err() == nil; time.Sleep(healthCheckPause) {
		response, err := transport.RoundTrip(Must(http.NewRequestWithContext(ctx, "GET", url+"/health", nil)))
		if errors.Is(err, syscall.ECONNREFUSED) {
			return
		}
		if err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return
			}
		}
	}
}

// SlowestHealthCheck checks /health, each time on a new connection, until stop is closed and the
// last check has finished. It returns the duration of the longest check.
func SlowestHealthCheck(ctx context.Context, url string, config *tls.Config, stop <-chan struct{}) time.Duration {
	transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
	var slowest time.Duration
	for {
		start := time.Now()
		checkHealth(ctx, url, transport)
		slowest = max(slowest, time.Since(start))
		select {
		case <-stop:
			return slowest
		case <-time.After(healthCheckPause):
		}
	}
}
