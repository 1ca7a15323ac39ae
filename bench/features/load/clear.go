package main

import (
	"encoding/json"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	v3 "go.etcd.io/etcd/client/v3"
)

// These scripts empty a member between two passes, so that each pass does the same work.

func clearMember() {
	c := connect(*endpoint)
	// The client ignores its credentials while authentication is disabled.
	if root := connectAs("root"); must(root.AuthStatus(ctx)).Enabled {
		must(root.AuthDisable(ctx))
	}
	users, roles := must(c.UserList(ctx)).Users, must(c.RoleList(ctx)).Roles
	concurrently(manyCallers, len(users), func(at int) { must(c.UserDelete(ctx, users[at])) })
	concurrently(manyCallers, len(roles), func(at int) { must(c.RoleDelete(ctx, roles[at])) })
	leases := must(c.Leases(ctx)).Leases
	concurrently(manyCallers, len(leases), func(at int) {
		// A lease can expire meanwhile.
		if _, err := c.Revoke(ctx, leases[at].ID); err != rpctypes.ErrLeaseNotFound {
			must(0, err)
		}
	})
	// The put makes sure that the revision is not compacted yet.
	c.put("cleared", 1)
	revision := must(c.Delete(ctx, "", v3.WithPrefix())).Header.Revision
	must(c.Compact(ctx, revision, v3.WithCompactPhysical()))
}

func clearV2Store() {
	keys := v2KeysAt(*endpoint)
	var root struct {
		Node struct{ Nodes []struct{ Key string } }
	}
	must(0, json.Unmarshal(readAll(keys.get("").open().Body), &root))
	for _, node := range root.Node.Nodes {
		keys.request("DELETE", strings.TrimPrefix(node.Key, "/")+"?recursive=true", "").expect(`"delete"`, 1)
	}
}
