package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// hexCodec passes on messages that are already encoded.
type hexCodec struct{}

func (hexCodec) Name() string                        { return "proto" }
func (hexCodec) Marshal(message any) ([]byte, error) { return hex.DecodeString(message.(string)) }
func (hexCodec) Unmarshal(data []byte, message any) error {
	*message.(*string) = hex.EncodeToString(data)
	return nil
}

// calls makes the calls of test/suites/interop/support/clients/go-calls.ts. An input line is "CLIENT URLS CALL PATH REQUEST", where the
// request "end" is a half-close. An output line is "CALL response RESPONSE" or "CALL error MESSAGE".
func calls(ctx context.Context, _ *clientv3.Client) (string, error) {
	clients := map[string]*clientv3.Client{}
	requests := map[string]chan string{}
	for {
		var name, urls, id, path, request string
		if _, err := fmt.Scan(&name, &urls, &id, &path, &request); err != nil {
			return "end of input", nil
		}
		if clients[name] == nil {
			client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(urls, ",")})
			if err != nil {
				return "", err
			}
			clients[name] = client
		}
		if requests[id] == nil {
			connection, queue := clients[name].ActiveConnection(), make(chan string, 16)
			requests[id] = queue
			go func() { fmt.Println(id, "error", relayCall(ctx, connection, id, path, queue)) }()
		}
		requests[id] <- request
	}
}

func relayCall(ctx context.Context, connection *grpc.ClientConn, id, path string, requests <-chan string) error {
	kind := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	stream, err := connection.NewStream(ctx, kind, path, grpc.ForceCodec(hexCodec{}), grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	go func() {
		// RecvMsg reports the errors.
		for request := <-requests; request != "end"; request = <-requests {
			_ = stream.SendMsg(request)
		}
		_ = stream.CloseSend()
	}()
	for {
		var response string
		if err := stream.RecvMsg(&response); err != nil {
			return err
		}
		fmt.Println(id, "response", response)
	}
}
