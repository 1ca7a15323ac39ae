// Package embed has what the tests of Kubernetes set in the configuration of an etcd that runs within them.
package embed

import (
	"net/url"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
)

// Config becomes flags of the program that is tested.
type Config struct {
	Dir                         string
	ListenClientUrls            []url.URL
	AdvertiseClientUrls         []url.URL
	ListenPeerUrls              []url.URL
	ClientTLSInfo               transport.TLSInfo
	WatchProgressNotifyInterval time.Duration
}
