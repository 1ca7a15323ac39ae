// Package integration stands in for the package of this name in etcd's tests: its clusters are processes of any program
// that takes etcd's flags, where etcd's are servers within the test.
package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/testutil"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// RequestWaitTimeout is how long tests wait for an answer.
const RequestWaitTimeout = 5 * time.Second

// ThroughProxy says that clients talk to a gRPC proxy. They do not here.
const ThroughProxy = false

// ClusterConfig has the settings that tests of clients use.
type ClusterConfig struct {
	Size                  int
	PeerTLS               *transport.TLSInfo
	ClientTLS             *transport.TLSInfo
	GRPCKeepAliveMinTime  time.Duration
	GRPCKeepAliveInterval time.Duration
	GRPCKeepAliveTimeout  time.Duration
	MaxRequestBytes       uint
	// WatchProgressNotifyInterval is 3 s when it is 0.
	WatchProgressNotifyInterval time.Duration
	ClientMaxCallSendMsgSize    int
	ClientMaxCallRecvMsgSize    int
	// Every member has a bridge and TCP here.
	UseBridge bool
	UseTCP    bool
}

// A Cluster has its members and a client for each.
type Cluster struct {
	Members []*Member
	config  *ClusterConfig
	folder  string
}

func BeforeTest(testutil.TB) {}

func NewCluster(t testutil.TB, config *ClusterConfig) *Cluster {
	folder, err := os.MkdirTemp("", "clientv3-test-")
	if err != nil {
		t.Fatal(err)
	}
	c := &Cluster{config: config, folder: folder}
	for i := range config.Size {
		c.Members = append(c.Members, newMember(t, fmt.Sprintf("m%d", i), folder, config))
	}
	all := make([]string, config.Size)
	for i, m := range c.Members {
		all[i] = m.Name + "=" + m.peerURL
	}
	for _, m := range c.Members {
		if err := m.start(strings.Join(all, ",")); err != nil {
			t.Fatal(err)
		}
	}
	for i, m := range c.Members {
		m.waitHealthy(t)
		if m.Client, err = c.NewClientV3(i); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// NewClientV3 opens another client of one member.
func (c *Cluster) NewClientV3(i int) (*clientv3.Client, error) {
	config := clientv3.Config{
		Endpoints:          []string{c.Members[i].GRPCURL},
		DialTimeout:        5 * time.Second,
		MaxCallSendMsgSize: c.config.ClientMaxCallSendMsgSize,
		MaxCallRecvMsgSize: c.config.ClientMaxCallRecvMsgSize,
	}
	if tls := c.config.ClientTLS; tls != nil {
		var err error
		if config.TLS, err = tls.ClientConfig(); err != nil {
			return nil, err
		}
	}
	return clientv3.New(config)
}

func (c *Cluster) Client(i int) *clientv3.Client { return c.Members[i].Client }

func (c *Cluster) RandClient() *clientv3.Client { return c.Client(rand.IntN(len(c.Members))) }

// TakeClient leaves it to the caller to close the client of a member.
func (c *Cluster) TakeClient(i int) { c.Members[i].Client = nil }

// WaitLeader returns the place of the leader that all running members name.
func (c *Cluster) WaitLeader(t testing.TB) int {
	for end := time.Now().Add(startTimeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if leader := c.leader(); leader >= 0 {
			return leader
		}
	}
	t.Fatal("no leader")
	return -1
}

// leader is -1 unless all running members name the same running one.
func (c *Cluster) leader() int {
	var named uint64
	ids := map[uint64]int{}
	for i, m := range c.Members {
		if !m.isRunning() {
			continue
		}
		client, err := c.NewClientV3(i)
		if err != nil {
			return -1
		}
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		status, err := client.Status(ctx, m.GRPCURL)
		cancel()
		client.Close()
		if err != nil || status.Leader == 0 || (named != 0 && named != status.Leader) {
			return -1
		}
		named = status.Leader
		ids[status.Header.MemberId] = i
	}
	if leader, ok := ids[named]; ok {
		return leader
	}
	return -1
}

func (c *Cluster) Terminate(t testutil.TB) {
	for _, m := range c.Members {
		if m.Client != nil {
			_ = m.Client.Close()
		}
	}
	for _, m := range c.Members {
		m.Terminate(t)
	}
	_ = os.RemoveAll(c.folder)
}

func NewClient(_ testing.TB, config clientv3.Config) (*clientv3.Client, error) {
	return clientv3.New(config)
}

// WaitClientV3 returns once a client gets answers.
func WaitClientV3(t testutil.TB, kv clientv3.KV) {
	for end := time.Now().Add(startTimeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), RequestWaitTimeout)
		_, err := kv.Get(ctx, "/")
		cancel()
		if err == nil {
			return
		}
	}
	t.Fatal("the client has no answer")
}

// MakeSingleNodeClients returns a maker of clients of the first member, which it adds to the list.
func MakeSingleNodeClients(t testutil.TB, c *Cluster, clients *[]*clientv3.Client) func() *clientv3.Client {
	return makeClients(t, c, clients, 1)
}

// MakeMultiNodeClients does the same for all members in turn.
func MakeMultiNodeClients(t testutil.TB, c *Cluster, clients *[]*clientv3.Client) func() *clientv3.Client {
	return makeClients(t, c, clients, len(c.Members))
}

func makeClients(t testutil.TB, c *Cluster, clients *[]*clientv3.Client, members int) func() *clientv3.Client {
	return func() *clientv3.Client {
		client, err := c.NewClientV3(len(*clients) % members)
		if err != nil {
			t.Fatal(err)
		}
		*clients = append(*clients, client)
		return client
	}
}

func CloseClients(t testutil.TB, clients []*clientv3.Client) {
	for _, client := range clients {
		if err := client.Close(); err != nil {
			t.Error(err)
		}
	}
}
