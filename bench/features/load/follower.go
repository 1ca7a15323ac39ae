package main

import pb "go.etcd.io/etcd/api/v3/etcdserverpb"

func followerRows() {
	follower, leader := connect(*endpoint), connect(*direct)
	ids := leader.grantLeases(scaled(10_000))
	leaderID := leader.get("none").Header.MemberId
	// A linearizable read waits until the follower has applied the grants.
	follower.revision()

	row("follower, 10k keep-alives", func() { follower.renewLeases(ids) })
	row("follower, 10k TimeToLive", func() { follower.readTimesToLive(ids) })
	row("follower, 20k puts", func() { follower.putEach(listPrefix, scaled(20_000), smallBytes) })
	row("follower, 5k MemberList", func() {
		concurrently(20, scaled(5000), func(int) {
			expect("members", len(must(follower.MemberList(ctx)).Members), 3)
		})
	})
	// The client's own Status opens a connection for each call.
	maintenance := pb.NewMaintenanceClient(follower.ActiveConnection())
	row("follower, 5k Status", func() {
		concurrently(20, scaled(5000), func(int) {
			expect("leader", must(maintenance.Status(ctx, &pb.StatusRequest{})).Leader, leaderID)
		})
	})
}
