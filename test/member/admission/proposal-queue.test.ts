// Goal: large proposals of some clients end, refuse or delay nothing but each other: beyond a number of bytes under way
// they wait until others are applied. Method: an intake over a core that takes everything and applies when the test lets it.
import { expect, test } from 'vitest'
import { logIndex, memberId, requestId, revision } from '../../../src/base/ids.js'
import { ANONYMOUS } from '../../../src/core/auth/authorise.js'
import {
  LargeWriteThrottle,
  THROTTLE_WRITES_MIN,
} from '../../../src/member/admission/large-write-throttle.js'
import {
  ProposalAdmission,
  type ProposalAdmissionOptions,
} from '../../../src/member/admission/proposal-admission.js'
import { ProposalQueue } from '../../../src/member/admission/proposal-queue.js'
import {
  PendingProposals,
  type Proposal,
  type ProposalOutcome,
} from '../../../src/member/raft/pending-proposals.js'
import { PutRequest } from '../../../src/wire/rpc.js'
import { ManualScheduler } from '../loop-group.js'
import { optionsWith } from '../options-with.js'

const MEGABYTE = 1_000_000
/** What proposals consist of: no one writes into them, and to make 100 of them anew takes longer than the tests. */
const ZEROS = new Uint8Array(MEGABYTE)
const encoder = new TextEncoder()
const put = (key: string, bytes: number): Uint8Array =>
  PutRequest.encode({ key: encoder.encode(key), value: ZEROS.subarray(0, bytes) })

function setup(logBytesMax?: number) {
  const taken: Uint8Array[] = []
  const proposals = new PendingProposals()
  let ids = 0n
  let nowMs = 0
  const clock = { monotonicMs: () => nowMs, wallMs: () => 0 }
  const scheduler = new ManualScheduler()
  const throttle = new LargeWriteThrottle({ clock, scheduler, log: { warn: () => undefined } })
  const options = optionsWith<ProposalAdmissionOptions>({
    settings: { electionTimeoutMs: 1000, requestBytesMax: 2 * MEGABYTE, logBytesMax },
    node: {
      basicStatus: () => ({ softState: { role: 'leader' } }),
      committed: logIndex(0),
      propose: (datas: readonly Uint8Array[]) => {
        taken.push(...datas)
        return 'ok'
      },
    },
    clock,
    throttle,
    requestIds: { next: () => requestId(++ids) },
    leadership: { leaderId: memberId(1n), isLeader: true, electedMs: 0 },
    network: { activeSinceMs: () => 0 },
    id: memberId(1n),
    proposals,
    loop: { appliedIndex: logIndex(0), noteInput: () => undefined, poke: () => undefined },
    current: { state: { membership: { votingMembers: () => [{ id: 1n }] } } },
  })
  const admission = new ProposalAdmission(options)
  const codes: string[] = []
  const propose = (key: string, bytes: number, caller = ANONYMOUS, remoteAddress?: string): void =>
    admission.propose(
      'put',
      put(key, bytes),
      (outcome: ProposalOutcome) => codes.push(outcome.kind === 'failed' ? outcome.code : key),
      caller,
      remoteAddress === undefined ? undefined : { remoteAddress },
    )
  return {
    taken,
    proposals,
    admission,
    codes,
    propose,
    scheduler,
    setNow: (ms: number) => {
      nowMs = ms
    },
  }
}

const proposalOf = (id: bigint, bytes: number): Proposal => {
  const data = ZEROS.subarray(0, bytes)
  return { id: requestId(id), data, startedMs: 0, deadlineMs: 0, done: () => undefined }
}

/** Ids count from 1 in the order of the calls. */
function apply(proposals: PendingProposals, from: number, to: number): void {
  for (let id = from; id <= to; id++) {
    proposals.settle(requestId(BigInt(id)), {
      kind: 'applied',
      response: {},
      revision: revision(2),
    })
  }
}

test.each([
  ['users', { ...ANONYMOUS, username: 'ann' }, { ...ANONYMOUS, username: 'bob' }, 'same', 'same'],
  ['connections', ANONYMOUS, ANONYMOUS, 'one', 'other'],
] as const)('%s take turns when much waits', (_who, ann, bob, hers, his) => {
  const { taken, proposals, admission, propose } = setup()
  for (let at = 0; at < 40; at++) propose(`ann ${at}`, MEGABYTE, ann, hers)
  admission.submit()
  const before = taken.length
  for (let at = 0; at < 40; at++) propose(`more of ann ${at}`, MEGABYTE, ann, hers)
  propose('bob', MEGABYTE, bob, his)
  apply(proposals, 1, before)
  admission.submit()
  const keys = taken
    .slice(before)
    .map((data) => /(ann|bob)/.exec(Buffer.from(data.subarray(0, 40)).toString())?.[0])
  expect(keys.indexOf('bob')).toBeGreaterThanOrEqual(0)
  expect(keys.indexOf('bob')).toBeLessThan(10)
})

test('large proposals wait while many bytes are under way, small ones do not', () => {
  const { taken, proposals, admission, codes, propose } = setup()
  for (let at = 0; at < 100; at++) propose(`large ${at}`, MEGABYTE)
  admission.submit()
  const first = taken.length
  expect(first).toBeGreaterThan(10)
  expect(first).toBeLessThan(50)
  expect(admission.isHoldingBack).toBe(true)
  propose('small', 10)
  admission.submit()
  expect(taken.length).toBe(first + 1)
  expect(codes).toEqual([])
  let applied = 0
  while (taken.length > applied) {
    apply(proposals, applied + 1, applied + 10)
    applied += 10
    admission.submit()
  }
  apply(proposals, applied + 1, 101)
  expect(taken.length).toBe(101)
  expect(codes.length).toBe(101)
  expect(codes).not.toContain('TOO_MANY_REQUESTS')
  expect([admission.isHoldingBack, proposals.bytes]).toEqual([false, 0])
})

test('what waits ends at its deadline, and what a former leader lost holds up nothing', () => {
  const { taken, proposals, admission, codes, propose, setNow } = setup()
  for (let at = 0; at < 100; at++) propose(`${at}`, MEGABYTE)
  admission.submit()
  const first = taken.length
  admission.onLeaderChange(0)
  admission.submit()
  expect(taken.length).toBe(2 * first)
  setNow(7000)
  admission.expire(7000)
  expect(codes).toEqual(new Array(100).fill('TIMEOUT'))
  expect([admission.isHoldingBack, proposals.bytes]).toEqual([false, 0])
})

test('one more than may wait has no room, small ones apart from large ones', () => {
  const waiting = new ProposalQueue()
  const of = (length: number) =>
    ({
      id: requestId(1n),
      data: { length },
      startedMs: 0,
      deadlineMs: 0,
      done: () => undefined,
    }) as unknown as Parameters<ProposalQueue['add']>[0]
  let count = 0
  for (; waiting.hasCapacityFor(1 << 26) && count < 1000; count++) waiting.add(of(1 << 26))
  expect(count).toBe(16)
  expect(waiting.hasCapacityFor(100)).toBe(true)
  expect(waiting.bytes).toBe(1 << 30)
})

test('a steady stream of small proposals keeps a large one out for a while only', () => {
  const waiting = new ProposalQueue()
  const UNDER_WAY = 40 * 1024 * 1024
  const giveSmall = () => {
    for (let at = 0; at < 64; at++) waiting.add(proposalOf(1n, 16 * 1024))
    const given = waiting.next(UNDER_WAY)
    given?.taken()
    return given !== undefined
  }
  waiting.add(proposalOf(1n, MEGABYTE))
  let rounds = 0
  while (giveSmall()) expect(++rounds).toBeLessThan(100)
  expect(rounds).toBeGreaterThan(10)
  // Less is under way now: the large one goes, and the small ones after it.
  const large = waiting.next(0)
  expect(large?.datas.map(({ length }) => length)).toEqual([MEGABYTE])
  large?.taken()
  expect(giveSmall()).toBe(true)
})

test('small proposals go on when the large one that they waited for is gone', () => {
  const waiting = new ProposalQueue()
  const large = proposalOf(2n, MEGABYTE)
  waiting.add(large)
  for (let at = 0; at < 5000; at++) waiting.add(proposalOf(1n, 16 * 1024))
  let given = waiting.next(40 * 1024 * 1024)
  while (given !== undefined) {
    given.taken()
    given = waiting.next(40 * 1024 * 1024)
  }
  expect(waiting.count).toBeGreaterThan(1)
  expect(waiting.drop((one) => one !== large)).toEqual([large])
  expect(waiting.next(40 * 1024 * 1024)).toBeDefined()
})

test('with little memory less may wait', () => {
  const roomOf = (logBytesMax?: number) => {
    const waiting = new ProposalQueue(logBytesMax)
    return [4 * MEGABYTE, 40 * MEGABYTE].map((bytes) => waiting.hasCapacityFor(bytes))
  }
  expect(roomOf()).toEqual([true, true])
  expect(roomOf(8 * MEGABYTE)).toEqual([true, false])
})

const dataOfClients = new Map<string, Uint8Array>()
function dataOf(client: string, bytes: number): Uint8Array {
  const known = dataOfClients.get(client) ?? new Uint8Array(100_000).fill(client.charCodeAt(0))
  dataOfClients.set(client, known)
  return known.subarray(0, bytes)
}
/** Proposals of a client, by the client's letter. */
const proposalFrom = (client: string, bytes: number, startedMs = 0): Proposal => ({
  ...proposalOf(1n, bytes),
  startedMs,
  username: '',
  place: { remoteAddress: client },
  data: dataOf(client, bytes),
})
const clientsOf = (datas: readonly Uint8Array[] = []): string =>
  datas.map(([letter = 0]) => String.fromCharCode(letter)).join('')

test('a client with a thousand large proposals does not keep that of another waiting', () => {
  const waiting = new ProposalQueue()
  for (let at = 0; at < 1000; at++) waiting.add(proposalFrom('n', 100_000))
  const first = waiting.next(0)
  first?.taken()
  waiting.add(proposalFrom('q', 20_000))
  let order = ''
  while (!order.includes('q')) {
    const given = waiting.next(0)
    given?.taken()
    order += clientsOf(given?.datas)
  }
  expect(order.length).toBeLessThan(10)
  while (waiting.count > 0) waiting.next(0)?.taken()
  expect(waiting.bytes).toBe(0)
  // Nothing waits any more: proposals go in the order in which they come.
  for (const client of ['a', 'a', 'b', 'a']) waiting.add(proposalFrom(client, 20_000))
  expect(clientsOf(waiting.next(0)?.datas)).toBe('aaba')
})

test('users take turns whatever their connections, and the work of the cluster comes first', () => {
  const waiting = new ProposalQueue()
  const ofUser = { ...proposalFrom('u', 16_000), username: 'ann' }
  for (let at = 0; at < 100; at++) waiting.add({ ...ofUser, place: { remoteAddress: `${at}` } })
  waiting.add(proposalFrom('q', 16_000))
  waiting.add({ ...proposalFrom('o', 100), place: undefined, username: '' })
  expect(clientsOf(waiting.next(0)?.datas)).toMatch(/^ou{1,4}qu/)
})

test('while small proposals come, few bytes of large ones are under way', () => {
  const waiting = new ProposalQueue()
  for (let at = 0; at < 100; at++) waiting.add(proposalFrom('n', 100_000, 5000))
  const underWay = () => {
    let bytes = 0
    for (;;) {
      const given = waiting.next(bytes, bytes + waiting.bytes)
      if (given === undefined) return bytes
      given.taken()
      bytes += given.datas.reduce((sum, { length }) => sum + length, 0)
    }
  }
  waiting.add(proposalFrom('q', 10, 4900))
  expect(underWay()).toBeLessThan(2 * MEGABYTE)
  expect(waiting.count).toBeGreaterThan(80)
  waiting.add(proposalFrom('n', 100_000, 6000))
  expect(underWay()).toBeGreaterThan(8 * MEGABYTE)
})

test('the time-out of a held write begins when it is let go', () => {
  const { propose, proposals, scheduler, setNow } = setup()
  propose('quiet', 10, ANONYMOUS, 'b:1')
  for (let at = 0; at <= THROTTLE_WRITES_MIN; at++) propose('noisy', 20_000, ANONYMOUS, 'a:1')
  const held = requestId(BigInt(THROTTLE_WRITES_MIN + 2))
  expect([proposals.count, proposals.get(held)]).toEqual([THROTTLE_WRITES_MIN + 1, undefined])
  setNow(900)
  scheduler.runLater()
  expect(proposals.get(held)?.startedMs).toBe(900)
})

test('held writes count among those that wait', () => {
  const { propose, proposals, codes } = setup(2 * MEGABYTE)
  propose('quiet', 10, ANONYMOUS, 'b:1')
  for (let at = 0; at < 200; at++) propose('noisy', 20_000, ANONYMOUS, 'a:1')
  expect([proposals.count, codes]).toEqual([THROTTLE_WRITES_MIN + 1, ['TOO_MANY_REQUESTS']])
})
