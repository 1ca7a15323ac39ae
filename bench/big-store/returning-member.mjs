/** Measures how a follower that has missed some writes catches up. */

/** The key and value of a put in load/returning-member.go. */
const SMALL_PUT_BYTES = 256

const statusOf = async (member) => (await member.call('maintenance/status')).header

/** The bytes of Raft messages and snapshots that the leader has sent to a member. */
async function sentBytes(leader, id) {
  const metrics = await (await fetch(`${leader.httpUrl}/metrics`)).text()
  const name = `etcd_network_peer_sent_bytes_total{To="${BigInt(id).toString(16)}"} `
  const line = metrics.split('\n').find((one) => one.startsWith(name))
  return Number(line.slice(name.length))
}

/**
 * `missWrites` runs while the follower is down. `startLoad` resolves to a function that stops the
 * load. Returns the results.
 */
export async function measureReturn({ members, leader, missWrites, startLoad }) {
  const follower = members.find((member) => member !== leader)
  await follower.call('kv/range', { key: 'AA==' })
  const before = await statusOf(follower)
  await follower.kill('SIGTERM')
  await missWrites()
  const sentBefore = await sentBytes(leader, before.member_id)
  const stopLoad = await startLoad()
  const startMs = performance.now()
  follower.start(members)
  // A member serves its peers once it has opened its WAL and its backend.
  await follower.waitUntil('started', async () => (await fetch(`${follower.peerUrl}/members`)).ok)
  const startedMs = performance.now()
  // A linearizable read succeeds only on a member that has applied every acknowledged write.
  await follower.waitUntil('current', () => follower.call('kv/range', { key: 'AA==' }))
  const currentMs = performance.now()
  await stopLoad()
  const missedBytes = ((await statusOf(leader)).revision - before.revision) * SMALL_PUT_BYTES
  const receivedBytes = (await sentBytes(leader, before.member_id)) - sentBefore
  return [
    { name: 'received per byte missed', value: receivedBytes / missedBytes, unit: 'bytes' },
    { name: 'from its start until current', value: currentMs - startMs, unit: 'ms' },
    { name: 'the same, after its startup', value: currentMs - startedMs, unit: 'ms' },
  ]
}
