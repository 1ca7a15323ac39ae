// Says whether Go accepts certificate chains, with the checks that crypto/tls applies to a peer. Takes a JSON list of
// cases on standard input, and prints a list with the error of each, or "" if it is accepted.
package main

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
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

func verify(given chainCase) error {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), DNSName: given.Host}
	options.Roots.AppendCertsFromPEM([]byte(given.Anchors))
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
