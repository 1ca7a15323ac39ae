// Goal: all members have the same record of keys, whether they applied it, replayed it after a power
// failure, or received it in a snapshot. Method: keys are published and one is deleted by an update,
// while one follower is down.
import { expect, test } from 'vitest'
import { memberAttributesPath } from '../../../../src/base/v2/paths.js'
import { encodeAttributes } from '../../../../src/core/membership/cluster-member.js'
import { PutRequest } from '../../../../src/wire/rpc.js'
import type { SimulatedNode } from '../node.js'
import { drawFirst } from '../options.js'
import { Scenario } from './scenario.js'

test.each([
  [1, 10_000],
  [2, 3],
  [3, 3],
])('the members agree on the keys (seed %i, snapshots after %i)', async (seed, snapshotCount) => {
  const member = { ...drawFirst(seed).member, snapshotCount, catchUpEntries: 1 }
  const scenario = new Scenario(seed, { member })
  const { cluster } = scenario
  await scenario.until('all have published', () =>
    cluster.nodes.every((one) => one.publishedIndex !== undefined),
  )
  const leader = await scenario.settled()
  const [down, restarted] = cluster.nodes.filter((node) => node !== leader)
  const led = leader.member
  if (!down || !restarted || !led) throw new Error('three members are up')
  const perform = async (request: (done: (outcome: { kind: string }) => void) => void) => {
    let kind = ''
    leader.run(leader.incarnation, () => request((outcome) => (kind = outcome.kind)))
    await scenario.until('the request ends', () => kind !== '')
    expect(kind).not.toBe('failed')
  }
  const own = led.membership.member(led.id)
  if (own === undefined) throw new Error('the leader is a member')
  const publish = () =>
    perform((done) =>
      led.publish(encodeAttributes({ ...own, key: 'k' }), memberAttributesPath(own.id), done),
    )
  const update = () => perform((done) => led.members.update(own.id, own.peerUrls, done))
  for (const [change, key] of [[publish, 'k'] as const, [update, undefined] as const]) {
    down.kill('crash')
    await change()
    for (let at = 0; at < 8; at++)
      await scenario.propose(leader, 'put', PutRequest.encode({ key: Uint8Array.of(at + 1) }))
    const index = led.appliedIndex
    const restart = (node: SimulatedNode) => {
      node.boot({ kind: 'restart' })
      return scenario.until('it has caught up', () => (node.member?.appliedIndex ?? 0) >= index)
    }
    await restart(down)
    restarted.kill('power-loss')
    await restart(restarted)
    for (const node of cluster.nodes) expect(node.member?.membership.member(own.id)?.key).toBe(key)
  }
})
