// Goal: the corruption check blames only the right members. Method: a mock leader with hashes,
// alarms and membership, and mock peers that serve scripted /members/hashkv responses.
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { clusterId, memberId, revision } from '../../../src/base/ids.js'
import { CorruptionChecker } from '../../../src/server/maintenance/corruption-checker.js'
import { judgeHashes } from '../../../src/server/maintenance/hash-verdict.js'
import type { HashedMember } from '../../../src/server/maintenance/peer-hashes.js'
import { AlarmRequest } from '../../../src/wire/rpc.js'

interface Hash {
  readonly hash: number
  readonly revision?: number
  readonly compactRevision?: number
}

const servers: Server[] = []
afterEach(() => {
  for (const server of servers.splice(0)) server.close()
})

/** A peer that gives these responses in order and repeats the last; undefined = no response. */
async function peer(...answers: readonly (Hash | undefined)[]): Promise<string> {
  let asked = 0
  const server = createServer((_request, response) => {
    const answer = answers[Math.min(asked++, answers.length - 1)]
    if (answer === undefined) {
      response.writeHead(500).end()
      return
    }
    const header = { revision: answer.revision ?? 10 }
    const compact_revision = answer.compactRevision ?? 5
    response.end(JSON.stringify({ header, hash: answer.hash, compact_revision }))
  })
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** A leader with id 1 whose hash is 7 at revision 10, compacted at 5; its peers are 2, 3, ... */
function leaderWith(peers: readonly string[]): {
  readonly checker: CorruptionChecker
  readonly accused: bigint[]
  readonly log: string[]
} {
  const accused: bigint[] = []
  const log: string[] = []
  const tell = (message: string): void => void log.push(message)
  const hash = { hash: 7, revision: 10, compactRevision: 5 }
  const members = ['http://127.0.0.1:1', ...peers].map((url, at) => ({
    id: memberId(BigInt(at + 1)),
    peerUrls: [url],
    name: `m${at}`,
    clientUrls: [],
    isLearner: false,
  }))
  const member = {
    id: memberId(1n),
    clusterId: clusterId(9n),
    isLeader: true,
    settings: { electionTimeoutMs: 1000 },
    membership: { members: () => members },
    alarms: { list: () => accused.map((id) => ({ memberId: id, kind: 'CORRUPT' })) },
    store: {
      hashKv: (_at: number, done: (result: unknown) => void) => {
        setImmediate(done, { kind: 'hash', ...hash, currentRevision: revision(10) })
      },
      compactionHashes: () => [{ hash: 7, revision: 10, compactRevision: 5 }],
    },
    linearize: (done: (failure: undefined) => void) => done(undefined),
    propose: (_operation: string, encoded: Uint8Array) => {
      const { memberID, alarm, action } = AlarmRequest.decode(encoded)
      expect([action, alarm]).toEqual(['ACTIVATE', 'CORRUPT'])
      accused.push(memberID)
    },
  } as unknown as HashedMember
  const calls = { dialTimeoutMs: 5000, timeoutMs: 5000 }
  const logger = { isDebugEnabled: false, debug: tell, info: tell, warn: tell, error: tell }
  return {
    checker: new CorruptionChecker({
      member,
      calls,
      log: logger,
      later: (_, work) => setTimeout(work, 1),
    }),
    accused,
    log,
  }
}

const SOUND: Hash = { hash: 7 }
const OTHER: Hash = { hash: 8 }

test.each<[what: string, hashes: readonly number[], members: number, verdict: object]>([
  ['equal hashes', [7, 7, 7], 3, { kind: 'equal' }],
  ['one of three differs', [7, 8, 7], 3, { kind: 'minority', members: [{ id: 2n, hash: 8 }] }],
  [
    'the checking member differs',
    [8, 7, 7],
    3,
    { kind: 'minority', members: [{ id: 1n, hash: 8 }] },
  ],
  ['two members, two hashes', [7, 8], 2, { kind: 'undecided' }],
  ['the third member does not respond', [7, 8], 3, { kind: 'undecided' }],
  ['two of four are not a quorum', [7, 7, 8, 8], 4, { kind: 'undecided' }],
])('%s', (_what, hashes, members, verdict) => {
  const given = hashes.map((hash, at) => ({ id: memberId(BigInt(at + 1)), hash }))
  expect(judgeHashes(given, members)).toMatchObject(verdict)
})

describe('the periodic hash check', () => {
  test.each<[what: string, peers: readonly (readonly (Hash | undefined)[])[], accused: bigint[]]>([
    ['reports no member when all agree', [[SOUND], [SOUND]], []],
    ['reports the member that differs', [[SOUND], [OTHER]], [3n]],
    ['reports the leader when the others agree', [[OTHER], [OTHER]], [1n]],
    ['reports the whole cluster if it has two members', [[OTHER]], [0n]],
    ['ignores a transient mismatch', [[SOUND], [OTHER, SOUND]], []],
    ['skips a member with an earlier compaction', [[SOUND], [{ hash: 8, compactRevision: 4 }]], []],
    ['skips a member that does not respond', [[SOUND], [undefined]], []],
    ['reports a follower that is ahead', [[SOUND], [{ hash: 7, revision: 11 }]], [3n]],
    [
      'reports a member with a later compaction',
      [[SOUND], [{ hash: 8, compactRevision: 9 }]],
      [3n],
    ],
  ])('%s', async (_what, peers, accused) => {
    const leader = leaderWith(await Promise.all(peers.map((answers) => peer(...answers))))
    await leader.checker.compareAll()
    expect(leader.accused).toEqual(accused)
    expect(leader.log.at(-1)).toBe('finished peer corruption check')
  })
})

describe('the compaction hash check', () => {
  test.each<[what: string, peers: readonly (readonly (Hash | undefined)[])[], accused: bigint[]]>([
    ['reports no member when all agree', [[SOUND], [SOUND]], []],
    ['reports the member that differs', [[SOUND], [OTHER]], [3n]],
    ['reports the whole cluster if it has two members', [[OTHER]], [0n]],
    ['ignores a member that is still compacting', [[SOUND], [OTHER, SOUND]], []],
    [
      'skips a member that has no hash for the revision',
      [[SOUND], [{ hash: 8, compactRevision: 10 }]],
      [],
    ],
  ])('%s', async (_what, peers, accused) => {
    const leader = leaderWith(await Promise.all(peers.map((answers) => peer(...answers))))
    await leader.checker.compareCompactions()
    expect(leader.accused).toEqual(accused)
    expect(leader.log.at(-1)).toBe('finished compaction hash check')
  })

  test('skips a revision whose hash already matched on all members', async () => {
    const leader = leaderWith([await peer(SOUND)])
    await leader.checker.compareCompactions()
    await leader.checker.compareCompactions()
    const checked = leader.log.filter(
      (line) => line === 'successfully checked hash on whole cluster',
    )
    expect(checked).toHaveLength(1)
  })
})
