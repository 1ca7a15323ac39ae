// Goal: the order in which queued proposals leave, and that none is lost or counted twice. Method: proposals named by
// their client or user, taken in batches.
import { expect, test } from 'vitest'
import { requestId } from '../../../src/base/ids.js'
import { ProposalQueue } from '../../../src/member/admission/proposal-queue.js'
import type { Proposal } from '../../../src/member/raft/pending-proposals.js'

const QUANTUM_BYTES = 64 * 1024
const MEBIBYTE = 1024 * 1024
const ZEROS = new Uint8Array(2 * MEBIBYTE)

/** Without a connection, the proposal is the member's own. */
const proposalOf = (id: number, bytes: number, connection?: string, username = ''): Proposal => ({
  id: requestId(BigInt(id)),
  data: ZEROS.subarray(0, bytes),
  origin: connection === undefined ? undefined : { remoteAddress: connection },
  username,
  startedMs: 0,
  deadlineMs: 0,
  done: () => undefined,
})

function queueOf(proposals: readonly Proposal[]): ProposalQueue {
  const queue = new ProposalQueue(QUANTUM_BYTES)
  for (const proposal of proposals) queue.add(proposal)
  return queue
}

const idsOf = (batch: readonly Proposal[]): number[] => batch.map(({ id }) => Number(id))

/** Takes the proposals one by one. */
function drain(queue: ProposalQueue): number[] {
  const ids: number[] = []
  while (queue.count > 0) ids.push(...idsOf(queue.take(1)))
  expect(queue.bytes).toBe(0)
  return ids
}

test('proposals that fit leave in arrival order, in one batch', () => {
  const queue = queueOf([proposalOf(1, 500_000, 'a'), proposalOf(2, 10, 'b'), proposalOf(3, 10)])
  expect(idsOf(queue.take(MEBIBYTE))).toEqual([1, 2, 3])
})

test('a batch has at most 1 MiB or one proposal, and ends at the capacity', () => {
  const sizes = [2 * MEBIBYTE, ...new Array<number>(6).fill(400_000)]
  const queue = queueOf(sizes.map((bytes, at) => proposalOf(at, bytes)))
  const batches = [Infinity, Infinity, 1, 400_001].map((bytes) => idsOf(queue.take(bytes)))
  expect(batches).toEqual([[0], [1, 2], [3], [4, 5]])
})

test("the member's own proposals go first, and a user's connections share one quantum", () => {
  const ann = [1, 2, 3].map((id) => proposalOf(id, QUANTUM_BYTES, `connection ${id}`, 'ann'))
  const bob = [4, 5].map((id) => proposalOf(id, QUANTUM_BYTES, 'connection 1', 'bob'))
  expect(drain(queueOf([...ann, ...bob, proposalOf(6, 100_000)]))).toEqual([6, 1, 4, 2, 5, 3])
})

test('the writes of a client that have up to 16 KiB stay in order', () => {
  const sizes = Array.from({ length: 300 }, (_, at) => 1 + ((at * 7919) % 16_384))
  const queue = queueOf(sizes.map((bytes, at) => proposalOf(at, bytes, 'a')))
  expect(drain(queue)).toEqual(sizes.map((_, at) => at))
})

test('a batch that Raft did not accept stays first', () => {
  const queue = queueOf([proposalOf(1, 10, 'a'), proposalOf(2, 10, 'a')])
  queue.putBack(queue.take(MEBIBYTE))
  queue.add(proposalOf(3, 10, 'a'))
  expect(drain(queue)).toEqual([1, 2, 3])
})

test('proposals are dropped wherever they wait', () => {
  const queue = queueOf([proposalOf(1, 10, 'a'), proposalOf(2, 10, 'a')])
  queue.putBack(queue.take(MEBIBYTE))
  for (const id of [3, 4]) queue.add(proposalOf(id, MEBIBYTE, `connection ${id}`))
  for (const id of [5, 6]) queue.add(proposalOf(id, 10))
  for (const id of [7, 8]) queue.add(proposalOf(id, 10, 'fenced'), requestId(9n))
  expect(idsOf(queue.drop(({ id }) => id % 2n === 0n)).sort()).toEqual([1, 3, 5, 7])
  expect([1, 1, 1, 1].map((bytes) => idsOf(queue.take(bytes)))).toEqual([[2], [6], [4], []])
  queue.unfence(requestId(9n), () => undefined)
  expect(drain(queue)).toEqual([8])
})
