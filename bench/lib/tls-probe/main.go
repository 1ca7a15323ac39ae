// Prints the key-exchange group and the cipher that a server negotiates with a Go client.
// bench/lib/tls-parameters.mjs runs it.
package main

import (
	"crypto/tls"
	"flag"
	"fmt"

	"bench/lib/dial"
)

func main() {
	flag.Parse()
	config := dial.TLSConfig()
	if config == nil {
		// The benchmark's own member has a self-signed certificate (--auto-tls).
		config = &tls.Config{InsecureSkipVerify: true}
	}
	config.NextProtos = []string{"h2"}
	connection := dial.Must(tls.Dial("tcp", flag.Arg(0), config))
	defer connection.Close()
	state := connection.ConnectionState()
	fmt.Printf("%v and %v\n", state.CurveID, tls.CipherSuiteName(state.CipherSuite))
}
