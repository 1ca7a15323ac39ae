package main

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// sentMetadata calls with more and more metadata: what grpc-go's server takes is taken, and beyond it the status says why.
func sentMetadata(ctx context.Context, client *clientv3.Client) (string, error) {
	with := func(fields, bytes int) error {
		pairs := make([]string, 0, 2*fields)
		for i := range fields {
			pairs = append(pairs, fmt.Sprintf("x-field-%d", i), strings.Repeat("v", bytes))
		}
		_, err := client.Get(metadata.AppendToOutgoingContext(ctx, pairs...), "key")
		return err
	}
	for _, sent := range [][2]int{{260, 10}, {2000, 10}, {1, 200_000}, {10, 100_000}} {
		if err := with(sent[0], sent[1]); err != nil {
			return "", fmt.Errorf("%d fields of %d bytes: %w", sent[0], sent[1], err)
		}
	}
	err := with(50, 100_000)
	if status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), "the limit is ") {
		return "", fmt.Errorf("5 MB of metadata are refused with %w", err)
	}
	return "1 MB of metadata taken, and 5 MB refused by name", nil
}
