// Goal: no message passes between members with different histories. Method: transports on real sockets.
import { expect, onTestFinished, test } from 'vitest'
import {
  type HistoryId,
  type LocalHistory,
  UNKNOWN_HISTORY,
} from '../../../../src/net/peer/context/history-id.js'
import { until } from '../../../support/until.js'
import { attachedStreams, message, startMember } from '../cluster.js'
import { snapshotMessage } from '../messages.js'

const OLD = { baseRevision: 1, firstRequest: 'a'.repeat(16) }
const NEW = { baseRevision: 1, firstRequest: 'b'.repeat(16) }

class TestHistory implements LocalHistory {
  id: HistoryId
  mismatches = 0
  #listener = (): void => undefined
  constructor(id: HistoryId) {
    this.id = id
  }
  adopt(id: HistoryId): void {
    this.id = id
    this.#listener()
  }
  reportMismatch(): void {
    this.mismatches += 1
  }
  onChange(listener: () => void): void {
    this.#listener = listener
  }
}

async function pair(firstId: HistoryId, secondId: HistoryId) {
  const start = async (number: number, id: HistoryId) => {
    const history = new TestHistory(id)
    const member = await startMember(number, { history })
    onTestFinished(member.stop)
    return { ...member, history }
  }
  const [one, two] = [await start(1, firstId), await start(2, secondId)]
  one.transport.addPeer(two.id, [two.url])
  two.transport.addPeer(one.id, [one.url])
  return [one, two] as const
}

type Pair = Awaited<ReturnType<typeof pair>>

async function expectNoDelivery([one, two]: Pair): Promise<void> {
  await until(() => one.history.mismatches > 3 && two.history.mismatches > 3)
  for (const [from, to] of [
    [one, two],
    [two, one],
  ] as const) {
    const failed = from.events.unreachables.length
    from.transport.send([message({ type: 'MsgHeartbeat', from: from.id, to: to.id })])
    await until(() => from.events.unreachables.length > failed || to.events.delivered.length > 0)
    expect(to.events.delivered).toEqual([])
  }
}

test('streams and posted messages of another history are rejected', async () => {
  await expectNoDelivery(await pair(OLD, NEW))
})

test('open streams are closed when a member learns that its history differs', async () => {
  const members = await pair(OLD, UNKNOWN_HISTORY)
  await until(() => members.every((member) => attachedStreams(member) === 2))
  members[1].history.adopt(NEW)
  await expectNoDelivery(members)
})

test.each([
  ['accepted', OLD],
  ['rejected', UNKNOWN_HISTORY],
])('a snapshot that is %s decides whether the history id is adopted', async (outcome, id) => {
  const [one, two] = await pair(OLD, UNKNOWN_HISTORY)
  if (outcome === 'accepted') two.events.onSnapshot = async () => undefined
  const body = { next: async () => undefined, close: () => undefined }
  one.transport.sendSnapshot(snapshotMessage({ from: 1, to: 2, index: 9 }), body)
  await until(() => one.events.snapshots.length === 1)
  expect(two.history.id).toEqual(id)
})
