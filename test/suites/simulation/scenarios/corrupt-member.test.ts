import { expect, test } from 'vitest'
import { bytesFromLatin1, latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import { DaemonError } from '../../../../src/base/errors.js'
import type { RemoteHash } from '../../../../src/net/peer/calls/leader-calls.js'
import type { Log } from '../../../../src/ports/log.js'
import { CorruptionChecker } from '../../../../src/server/maintenance/corruption-checker.js'
import { promisedVoid } from '../../../../src/store/backend/promised.js'
import { AlarmRequest, PutRequest } from '../../../../src/wire/rpc.js'
import type { SimulatedNode } from '../node.js'
import { Scenario } from './scenario.js'

// Goal: corruption that no checksum detects is found by comparing members, and the member is
// replaced. Method: change a value in the backend of a stopped follower; the production corruption
// check queries simulated members.
const KEY = 'k'
const [RIGHT, WRONG] = ['right', 'wrong']
const NOTHING = new Uint8Array(0)
const ignore = (): void => undefined
const silent: Log = {
  isDebugEnabled: false,
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: ignore,
}

const memberOf = ({ member }: SimulatedNode) => {
  if (member === undefined) throw new Error('the member is up')
  return member
}

function checkerOf(scenario: Scenario, node: SimulatedNode): CorruptionChecker {
  const askHash = (url: string, revision: number): Promise<RemoteHash> =>
    new Promise((resolve, reject) => {
      const peer = scenario.cluster.nodes.find(({ peerUrls }) => peerUrls.includes(url))
      if (peer?.member?.store.isHashComparable(revision) !== true)
        throw new DaemonError('FUTURE_REVISION')
      const refused = peer.member.store.hashKv(revision, (found) =>
        resolve({ ...found, revision: found.currentRevision, hashRevision: found.revision }),
      )
      if (refused !== undefined) reject(new DaemonError(refused.code))
    })
  return new CorruptionChecker({
    member: memberOf(node),
    log: silent,
    askHash,
    calls: { dialTimeoutMs: 1000, timeoutMs: 1000 },
    later: (delayMs, work) => scenario.world.queue.after(delayMs * 1000, work),
  })
}

/** Whether a member has the value that was put. */
const isRightAt = (node: SimulatedNode): boolean => {
  const found = memberOf(node).store.range({ key: KEY, end: '' })
  return found.kind === 'range' && latin1FromBytes(found.kvs[0] ?? NOTHING).includes(RIGHT)
}

test('a member with divergent data is reported as corrupt and replaced', async () => {
  const scenario = new Scenario(1)
  const { cluster } = scenario
  const first = await scenario.settled()
  const put = PutRequest.encode({
    key: bytesFromLatin1(KEY),
    value: bytesFromLatin1(RIGHT),
  })
  expect(await scenario.propose(first, 'put', put)).toMatchObject({ kind: 'applied' })
  await scenario.settled()
  const compare = (node: SimulatedNode): Promise<void> =>
    scenario.settle('a comparison', checkerOf(scenario, node).compareAll())
  await compare(first)
  expect(memberOf(first).alarms.isActive('CORRUPT')).toBe(false)

  const [victim] = cluster.nodes.filter((node) => node !== first)
  if (victim === undefined) throw new Error('there are followers')
  const { backend } = memberOf(victim)
  const flushed = promisedVoid((done) => backend.flush(true, done))
  await scenario.settle('the value is in the store', flushed)
  cluster.crash(victim, 'crash')
  victim.engines.alter((value) => {
    const text = latin1FromBytes(value)
    return text.includes(RIGHT) ? bytesFromLatin1(text.replace(RIGHT, WRONG)) : undefined
  })
  await scenario.until('it is back', () => victim.isUp)
  const leader = await scenario.settled()
  expect(cluster.nodes.filter((node) => !isRightAt(node))).toEqual([victim])
  // A member with the initial corruption check never serves this value.
  const atStart = checkerOf(scenario, victim).checkAtStart()
  await expect(scenario.settle('a comparison at the start', atStart)).rejects.toThrow(
    'found data inconsistency with peers',
  )

  await compare(leader)
  await scenario.until('all know the alarm', () =>
    cluster.nodes.every((node) => memberOf(node).alarms.isActive('CORRUPT')),
  )
  const accused = memberOf(leader).alarms.list(0n as never, 'CORRUPT')
  expect(accused.map(({ memberId }) => memberId)).toEqual([victim.memberId])
  expect(await scenario.propose(leader, 'put', put)).toEqual({ kind: 'failed', code: 'CORRUPT' })

  expect(cluster.replace(victim)).toBe(true)
  await scenario.until('it is replaced', () => !cluster.isReplacing)
  const last = await scenario.settled()
  for (const { memberId: memberID } of accused) {
    const request = { action: 'DEACTIVATE', memberID, alarm: 'CORRUPT' } as const
    await scenario.propose(last, 'alarm', AlarmRequest.encode(request))
  }
  expect(await scenario.propose(last, 'put', put)).toMatchObject({ kind: 'applied' })
  await scenario.settled()
  await compare(last)
  expect(memberOf(last).alarms.isActive('CORRUPT')).toBe(false)
  expect(cluster.nodes.map(isRightAt)).toEqual([true, true, true])
})
