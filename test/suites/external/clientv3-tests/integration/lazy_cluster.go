// Package integration stands in for the package of this name in etcd's tests.
package integration

import (
	"log"
	"sync"

	"go.etcd.io/etcd/client/pkg/v3/testutil"
	"go.etcd.io/etcd/tests/v3/framework/integration"
)

// A LazyCluster has one member, which starts when it is asked for.
type LazyCluster struct {
	once    sync.Once
	cluster *integration.Cluster
	tb      testutil.TB
}

func NewLazyCluster() *LazyCluster {
	tb, _ := testutil.NewTestingTBProthesis("lazy cluster")
	return &LazyCluster{tb: tb}
}

func (l *LazyCluster) EndpointsGRPC() []string {
	l.once.Do(func() {
		l.cluster = integration.NewCluster(l.tb, &integration.ClusterConfig{Size: 1})
	})
	return []string{l.cluster.Members[0].GRPCURL}
}

func (l *LazyCluster) Terminate() {
	if l.cluster == nil {
		return
	}
	l.cluster.Terminate(l.tb)
	log.Print("the lazy cluster has ended")
}
