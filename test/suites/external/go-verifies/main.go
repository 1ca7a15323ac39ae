// Says whether Go accepts certificate chains, with the checks that crypto/tls applies to a peer. Takes a JSON list of
// cases on standard input, and prints a list with the error of each, or "" if it is accepted.
package main

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"os"
)

type chainCase struct {
	// The trusted CAs in PEM.
	Anchors string
	// The presented certificates in DER, leaf first.
	Presented [][]byte
	// The name of a server; "" for a client.
	Host string
}

// Reads CAs as etcd does, which accepts a block with PEM headers. Go's AppendCertsFromPEM would skip that block.
// Unlike etcd, it skips what it cannot parse.
func trustedPool(text string) *x509.CertPool {
	pool := x509.NewCertPool()
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			pool.AddCert(certificate)
		}
	}
	return pool
}

func verify(given chainCase) error {
	options := x509.VerifyOptions{Roots: trustedPool(given.Anchors), Intermediates: x509.NewCertPool(), DNSName: given.Host}
	if given.Host == "" {
		options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
	var leaf *x509.Certificate
	for _, der := range given.Presented {
		certificate, err := x509.ParseCertificate(der)
		if err != nil {
			return err
		}
		if leaf == nil {
			leaf = certificate
		} else {
			options.Intermediates.AddCert(certificate)
		}
	}
	switch key := leaf.PublicKey.(type) {
	case *ecdsa.PublicKey, ed25519.PublicKey:
	case *rsa.PublicKey:
		if key.N.BitLen() < 1024 {
			return errors.New("insecure key")
		}
	default:
		return errors.New("unsupported key")
	}
	_, err := leaf.Verify(options)
	return err
}

func main() {
	var cases []chainCase
	if err := json.NewDecoder(os.Stdin).Decode(&cases); err != nil {
		panic(err)
	}
	problems := make([]string, len(cases))
	for at, given := range cases {
		if err := verify(given); err != nil {
			problems[at] = err.Error()
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(problems); err != nil {
		panic(err)
	}
}
