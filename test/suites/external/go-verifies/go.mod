module go-verifies

// The version selects the defaults of crypto/x509, and is that of etcd 3.7.
go 1.26
