// Goal: a member without a backend asks its peers in turn, and backs off after a failed transfer.
// Method: member 1 with the leader 2 and the followers 3 and 4, in virtual time.
import { expect, test, vi } from 'vitest'
import { logIndex, memberId } from '../../../src/base/ids.js'
import { noSpaceError } from '../../../src/base/no-space.js'
import { BackendFetch } from '../../../src/member/repair/backend-fetch.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

async function* emptyBody() {}

function start({
  down = [] as bigint[],
  old = [] as bigint[],
  leader = 2n,
  isNeeded = true,
  corrupt = [] as bigint[],
} = {}) {
  let nowMs = 0
  const requests: string[] = []
  const [log, stage] = [new MemoryLog(), vi.fn(async () => {})]
  const fetch = new BackendFetch({
    id: memberId(1n),
    goal: {
      peerIds: [2n, 3n, 4n].map(memberId),
      index: logIndex(20),
      indexMin: logIndex(10),
      corruptCopies: new Map(corrupt.map((id) => [memberId(id), 2])),
      isNeeded: () => isNeeded,
      adviceWithoutSource: 'start a peer',
      adviceWithoutSpace: 'free space',
    },
    electionTimeoutMs: 1000,
    clock: { monotonicMs: () => nowMs },
    log,
    network: {
      activeSinceMs: (id) => (down.includes(id) ? undefined : 0),
      ignoresBackendRequests: (id) => old.includes(id),
      send: (messages) => requests.push(...messages.map(({ to, index }) => `${to}@${index}`)),
    },
    leaderId: () => memberId(leader),
    stage,
  })
  /** Returns the requests that were sent meanwhile, as peer@index. */
  const advance = (ms: number) => {
    for (const untilMs = nowMs + ms; nowMs < untilMs; nowMs += 100) fetch.tick()
    return requests.splice(0).join(' ')
  }
  const receive = (index: number) => fetch.receive(memberId(3n), logIndex(index), emptyBody())
  return { fetch, log, stage, advance, receive }
}

test('followers are asked before the leader, and the second round accepts an older backend', () => {
  expect(start().advance(5000)).toBe('3@20 4@20 2@20 3@10 4@10')
})

test('a peer that has sent corrupt backends is asked last, and after a pause', () => {
  const { advance } = start({ corrupt: [3n] })
  expect([advance(4000), advance(100)]).toEqual(['4@20 2@20', '3@20'])
})

test('a fetch that is no longer needed is cancelled, but not during a transfer', async () => {
  const { fetch, receive } = start({ isNeeded: false })
  const received = receive(20)
  expect(fetch.isCancelled()).toBe(false)
  await received
  expect([fetch.isCancelled(), start().fetch.isCancelled()]).toEqual([true, false])
})

test('peers that are down or cannot send a backend are skipped', () => {
  const { fetch, advance } = start({ down: [3n], old: [2n] })
  expect([advance(2000), fetch.isUnsupported]).toEqual(['4@20 4@10', false])
  expect(start({ old: [2n, 3n, 4n] }).fetch.isUnsupported).toBe(true)
})

test('without a source, a warning with advice follows after 5 s, and then every 10 s', () => {
  const { log, advance } = start({ down: [2n, 3n, 4n], leader: 0n })
  const counts = [5000, 10_000, 100].map((ms) => [advance(ms), log.lines.length])
  expect(counts).toEqual([
    ['', 0],
    ['', 1],
    ['', 2],
  ])
  expect(log.lines[0]?.fields).toMatchObject({ 'reachable-peer-ids': [], advice: 'start a peer' })
})

test('a snapshot is rejected if it is too old, or while another one is being received', async () => {
  const { advance, receive, stage } = start()
  await expect(receive(9)).rejects.toThrow('too old')
  const first = receive(10)
  expect(advance(1000)).toBe('')
  await expect(receive(20)).rejects.toThrow('another snapshot')
  await first
  expect(stage).toHaveBeenCalledOnce()
})

test('the pause after a failed transfer doubles, and a full disk gets advice', async () => {
  const { advance, log, receive, stage } = start()
  stage.mockRejectedValue(noSpaceError('full'))
  for (const pauseMs of [1000, 2000, 4000]) {
    await expect(receive(20)).rejects.toThrow('full')
    expect(advance(pauseMs)).toBe('')
    expect(advance(100)).not.toBe('')
  }
  expect(log.lines[0]?.fields).toMatchObject({ 'remote-peer-id': '3', advice: 'free space' })
})
