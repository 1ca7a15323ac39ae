// Package testserver runs the program that ETCD_PROGRAM names, where the tests of Kubernetes run etcd within themselves.
package testserver

import (
	"context"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

// How long the program may take to serve, on a busy machine too.
const startTimeout = 2 * time.Minute

// NewTestConfig chooses free ports and a folder.
func NewTestConfig(t testing.TB) *embed.Config {
	client, peer := freeURL(t), freeURL(t)
	return &embed.Config{
		Dir:                 t.TempDir(),
		ListenClientUrls:    []url.URL{client},
		AdvertiseClientUrls: []url.URL{client},
		ListenPeerUrls:      []url.URL{peer},
	}
}

func freeURL(t testing.TB) url.URL {
	listener, err := net.Listen("tcp", "localhost:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	return url.URL{Scheme: "http", Host: net.JoinHostPort("localhost", port)}
}

func flagsOf(config *embed.Config) []string {
	peer := config.ListenPeerUrls[0].String()
	flags := []string{
		"--data-dir", config.Dir,
		"--listen-client-urls", config.ListenClientUrls[0].String(),
		"--advertise-client-urls", config.AdvertiseClientUrls[0].String(),
		"--listen-peer-urls", peer,
		"--initial-advertise-peer-urls", peer,
		"--initial-cluster", "default=" + peer,
		"--log-level", "error",
		"--unsafe-no-fsync",
	}
	if config.WatchProgressNotifyInterval != 0 {
		flags = append(flags, "--watch-progress-notify-interval", config.WatchProgressNotifyInterval.String())
	}
	if tls := config.ClientTLSInfo; !tls.Empty() {
		flags = append(flags, "--cert-file", tls.CertFile, "--key-file", tls.KeyFile, "--trusted-ca-file", tls.TrustedCAFile)
	}
	return flags
}

// RunEtcd starts the program, which ends with the test, and returns a client of it.
func RunEtcd(t testing.TB, config *embed.Config) *kubernetes.Client {
	t.Helper()
	if config == nil {
		config = NewTestConfig(t)
	}
	log, err := os.Create(filepath.Join(t.TempDir(), "etcd.log"))
	if err != nil {
		t.Fatal(err)
	}
	server := exec.Command(os.Getenv("ETCD_PROGRAM"), flagsOf(config)...)
	server.Stdout, server.Stderr = log, log
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGTERM)
		_ = server.Wait()
		if text, _ := os.ReadFile(log.Name()); t.Failed() && len(text) > 0 {
			t.Log(strings.TrimSpace(string(text)))
		}
	})
	tls, err := config.ClientTLSInfo.ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	client, err := kubernetes.New(clientv3.Config{
		TLS:         tls,
		Endpoints:   []string{config.AdvertiseClientUrls[0].String()},
		DialTimeout: startTimeout,
	})
	if err != nil {
		t.Fatal(err)
	}
	// The tests expect a server that is ready, which a linearizable read waits for.
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if _, err := client.KV.Get(ctx, "ready"); err != nil {
		t.Fatal(err)
	}
	recorder := storagetesting.NewKubernetesRecorder(client.Kubernetes)
	client.KV = storagetesting.NewKVRecorder(client.KV, recorder)
	client.Kubernetes = recorder
	return client
}
