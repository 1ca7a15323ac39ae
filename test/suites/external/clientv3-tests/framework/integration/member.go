package integration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/testutil"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	startTimeout = 60 * time.Second
	stopTimeout  = 20 * time.Second
)

// ServerConfig has what tests ask of a member's settings.
type ServerConfig struct{}

// ReqTimeout is the longest that a member with default settings lets a request wait.
func (ServerConfig) ReqTimeout() time.Duration { return 7 * time.Second }

// A Member is a process: the program of ETCD_PROGRAM, whose words are divided by blanks.
type Member struct {
	Name string
	// GRPCURL is where clients reach it, through its bridge.
	GRPCURL string
	// ElectionTicks of 10 ms make its election timeout.
	ElectionTicks int
	ServerConfig  ServerConfig
	Client        *clientv3.Client

	bridge     *bridge
	folder     string
	clientURL  string
	peerURL    string
	flags      []string
	tls        *transport.TLSInfo
	process    *exec.Cmd
	processEnd chan error
}

func freeAddress(t testutil.TB) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	return listener.Addr().String()
}

func schemeOf(tls *transport.TLSInfo) string {
	if tls == nil {
		return "http"
	}
	return "https"
}

func newMember(t testutil.TB, name, folder string, config *ClusterConfig) *Member {
	address := freeAddress(t)
	bridge, err := newBridge(address)
	if err != nil {
		t.Fatal(err)
	}
	scheme := schemeOf(config.ClientTLS)
	m := &Member{
		Name:          name,
		GRPCURL:       scheme + "://" + bridge.address(),
		ElectionTicks: 100,
		bridge:        bridge,
		folder:        filepath.Join(folder, name),
		clientURL:     scheme + "://" + address,
		peerURL:       schemeOf(config.PeerTLS) + "://" + freeAddress(t),
		tls:           config.ClientTLS,
	}
	m.flags = append(tlsFlags("", config.ClientTLS), tlsFlags("peer-", config.PeerTLS)...)
	m.addDuration("grpc-keepalive-min-time", config.GRPCKeepAliveMinTime)
	m.addDuration("grpc-keepalive-interval", config.GRPCKeepAliveInterval)
	m.addDuration("grpc-keepalive-timeout", config.GRPCKeepAliveTimeout)
	// 3 s is what the tests set inside the server, by v3rpc.SetProgressReportInterval.
	interval := cmp.Or(config.WatchProgressNotifyInterval, 3*time.Second)
	m.addDuration("experimental-watch-progress-notify-interval", interval)
	if config.MaxRequestBytes > 0 {
		m.flags = append(m.flags, fmt.Sprintf("--max-request-bytes=%d", config.MaxRequestBytes))
	}
	return m
}

// addDuration gives the member a flag, unless it is 0.
func (m *Member) addDuration(flag string, value time.Duration) {
	if value > 0 {
		m.flags = append(m.flags, fmt.Sprintf("--%s=%v", flag, value))
	}
}

func tlsFlags(prefix string, tls *transport.TLSInfo) []string {
	if tls == nil {
		return nil
	}
	return []string{
		"--" + prefix + "cert-file=" + tls.CertFile,
		"--" + prefix + "key-file=" + tls.KeyFile,
		"--" + prefix + "trusted-ca-file=" + tls.TrustedCAFile,
		fmt.Sprintf("--%sclient-cert-auth=%t", prefix, tls.ClientCertAuth),
	}
}

func (m *Member) start(initialCluster string) error {
	program := strings.Fields(os.Getenv("ETCD_PROGRAM"))
	if len(program) == 0 {
		return errors.New("ETCD_PROGRAM does not say which etcd to start")
	}
	flags := append([]string{
		"--name=" + m.Name, "--data-dir=" + filepath.Join(m.folder, "data"),
		"--listen-client-urls=" + m.clientURL, "--advertise-client-urls=" + m.GRPCURL,
		"--listen-peer-urls=" + m.peerURL, "--initial-advertise-peer-urls=" + m.peerURL,
		"--initial-cluster=" + initialCluster,
	}, m.flags...)
	if err := os.MkdirAll(m.folder, 0o700); err != nil {
		return err
	}
	log, err := os.OpenFile(filepath.Join(m.folder, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	m.process = exec.Command(program[0], append(program[1:], flags...)...)
	m.process.Stdout, m.process.Stderr = log, log
	m.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := m.process.Start(); err != nil {
		return err
	}
	process, end := m.process, make(chan error, 1)
	m.processEnd = end
	go func() { end <- process.Wait() }()
	return nil
}

// waitHealthy returns once the member answers that it is healthy.
func (m *Member) waitHealthy(t testutil.TB) {
	for end := time.Now().Add(startTimeout); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if text, err := m.page("/health"); err == nil && strings.Contains(text, `"health":"true"`) {
			return
		}
	}
	log, _ := os.ReadFile(filepath.Join(m.folder, "log"))
	t.Fatalf("%s is not healthy:\n%s", m.Name, log[max(0, len(log)-2000):])
}

func (m *Member) page(path string) (string, error) {
	web := &http.Transport{DisableKeepAlives: true}
	if m.tls != nil {
		config, err := m.tls.ClientConfig()
		if err != nil {
			return "", err
		}
		web.TLSClientConfig = config
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.clientURL+path, nil)
	if err != nil {
		return "", err
	}
	response, err := (&http.Client{Transport: web}).Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err
}

func (m *Member) isRunning() bool { return m.process != nil }

func (m *Member) Bridge() *bridge { return m.bridge }

// Stop ends the process; Restart starts it again with its data.
func (m *Member) Stop(t testutil.TB) {
	if !m.isRunning() {
		return
	}
	_ = m.process.Process.Signal(syscall.SIGTERM)
	select {
	case <-m.processEnd:
	case <-time.After(stopTimeout):
		_ = m.process.Process.Kill()
		<-m.processEnd
		t.Errorf("%s did not stop", m.Name)
	}
	m.process = nil
}

func (m *Member) Restart(t testutil.TB) error {
	if err := m.start(m.Name + "=" + m.peerURL); err != nil {
		return err
	}
	m.waitServing(t)
	return nil
}

// waitServing returns once the member accepts connections: without a quorum it is not healthy yet.
func (m *Member) waitServing(t testutil.TB) {
	for end := time.Now().Add(startTimeout); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if _, err := m.page("/version"); err == nil {
			return
		}
	}
	t.Fatalf("%s does not serve", m.Name)
}

// Terminate ends the process for good, and its bridge.
func (m *Member) Terminate(t testutil.TB) {
	m.Stop(t)
	m.bridge.Close()
}

// Metric returns the value of the first sample with this name and these labels, "" without one.
func (m *Member) Metric(name string, labels ...string) (string, error) {
	text, err := m.page("/metrics")
	if err != nil {
		return "", err
	}
lines:
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, name); !ok || !strings.ContainsAny(rest[:1], "{ ") {
			continue
		}
		for _, label := range labels {
			if !strings.Contains(line, label) {
				continue lines
			}
		}
		return strings.TrimSpace(line[strings.LastIndex(line, " "):]), nil
	}
	return "", nil
}

// InjectPartition needs the server's own transport.
func (m *Member) InjectPartition(t testutil.TB, _ ...*Member) {
	t.Skip("a partition between members cannot be made from outside")
}
