/** Tests the hub with the real store and real leases. */
import { expect, test, vi } from 'vitest'
import { latin1FromBytes } from '../../../src/base/bytes/latin1.js'
import { clusterId, leaseId, memberId, NO_LEASE, term } from '../../../src/base/ids.js'
import { Lessor } from '../../../src/core/lease/lessor.js'
import { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import type { Row, RowCursor, RowStore } from '../../../src/core/mvcc/rows.js'
import type { WriteTransaction } from '../../../src/core/mvcc/txn/write-transaction.js'
import { WatchHub } from '../../../src/member/watch/watch-hub.js'
import type { WatchSink } from '../../../src/member/watch/watch-sink.js'
import type { StreamCall } from '../../../src/ports/rpc.js'
import { TestClient } from './test-client.js'

const utf8 = new TextEncoder()

/** Rows in memory; callbacks run in `deliver`. */
class MemoryRows implements RowStore {
  readonly #rows = new Map<string, Row>()
  readonly #meta = new Map<string, Uint8Array>()
  #pending: (() => void)[] = []

  getRow(main: number, sub: number): Uint8Array | undefined {
    return this.#rows.get(`${main}/${sub}`)?.value
  }
  getRows(
    mains: readonly number[],
    subs: readonly number[],
    done: (values: readonly (Uint8Array | undefined)[]) => void,
  ): void {
    this.#pending.push(() => done(mains.map((main, at) => this.getRow(main, subs[at] ?? 0))))
  }
  appendRow(main: number, sub: number, isTombstone: boolean, value: Uint8Array): void {
    this.#rows.set(`${main}/${sub}`, { main, sub, isTombstone, value: value.slice() })
  }
  deleteRow(main: number, sub: number): void {
    this.#rows.delete(`${main}/${sub}`)
  }
  defer(task: () => void): void {
    this.#pending.push(task)
  }
  rowHasher(): ReturnType<RowStore['rowHasher']> {
    return { select: () => undefined, hash: (_, done) => this.defer(() => done(0)) }
  }
  rowCursor(fromMain: number, toMain: number): RowCursor {
    const rows = [...this.#rows.values()].filter(({ main }) => main >= fromMain && main <= toMain)
    return {
      next: (rowsMax, done) => {
        this.#pending.push(() => done(rows.splice(0, rowsMax)))
      },
      close: () => {},
    }
  }
  getMeta(key: string): Uint8Array | undefined {
    return this.#meta.get(key)
  }
  putMeta(key: string, value: Uint8Array): void {
    this.#meta.set(key, value)
  }
  deliver(): void {
    while (this.#pending.length > 0) for (const one of this.#pending.splice(0)) one()
  }
}

function setUp() {
  const rows = new MemoryRows()
  const lessor = new Lessor({ minimumTtl: 2 })
  const store = new MvccStore({ rows, attachments: lessor })
  store.finishRestore()
  const hub = new WatchHub({
    history: store,
    clusterId: clusterId(1n),
    memberId: memberId(2n),
    term: () => term(3),
    entropy: { below: () => 0 },
  })
  const write = (change: (transaction: WriteTransaction) => void): void => {
    const transaction = store.begin()
    change(transaction)
    const { revision, events } = transaction.end()
    if (events.length > 0) hub.notify(revision, events)
  }
  const settle = (): void => {
    do rows.deliver()
    while (hub.syncSome(0))
    rows.deliver()
  }
  return { rows, lessor, store, hub, write, settle }
}

const told = (client: TestClient): string[] =>
  client.take().map((response) =>
    response.events
      .map(({ type, kv, prevKv }) => {
        const was = prevKv === undefined ? '' : `(${latin1FromBytes(prevKv.value)})`
        return `${type} ${latin1FromBytes(kv?.key ?? utf8.encode(''))}@${kv?.modRevision}${was}`
      })
      .join(' '),
  )

test('a lease revocation is one response of deletions in key order, live and from history', () => {
  const { lessor, store, hub, write, settle } = setUp()
  const lease = leaseId(7n)
  lessor.grant(lease, 10, 0)
  const live = new TestClient(hub)
  live.create({ key: '', end: '\0', prevKv: true })
  for (const key of ['c', 'a', 'b']) {
    write((transaction) => transaction.put(utf8.encode(key), utf8.encode(`v${key}`), lease))
  }
  write((transaction) => transaction.put(utf8.encode('b'), utf8.encode('kept'), NO_LEASE))
  expect([...lessor.keysOf(lease)].sort()).toEqual(['a', 'c'])
  write((transaction) => {
    for (const slots of lessor.slotChunksOf(lease)) transaction.deleteSlots(slots)
  })
  expect(lessor.revoke(lease)).toBe(true)
  expect([lessor.attachedKeyCount, lessor.hasKeys(lease)]).toEqual([0, false])
  const history = ['PUT c@2', 'PUT a@3', 'PUT b@4', 'PUT b@5(vb)', 'DELETE a@6(va) DELETE c@6(vc)']
  expect(told(live)).toEqual(['', ...history])
  const late = new TestClient(hub)
  late.create({ key: '', end: '\0', prevKv: true, from: 1 })
  settle()
  expect(told(late)).toEqual(['', history.join(' ')])
  expect(store.compact(6)).toBeUndefined()
  const tooLate = new TestClient(hub)
  tooLate.create({ key: '', end: '\0', from: 5 })
  tooLate.create({ key: '', end: '\0', from: 6, prevKv: true })
  settle()
  const responses = tooLate.responses.slice(2)
  expect(responses[0]).toMatchObject({ watchId: 0, canceled: true, compactRevision: 6 })
  expect(told(tooLate).at(-1)).toBe('DELETE a@6 DELETE c@6')
})

test.each([
  [3000, 1, 1024],
  [1000, 12_000, 700],
])('%i previous values of %i bytes are read at most %i at a time', (count, bytes, readsMax) => {
  const { rows, hub, write, settle } = setUp()
  write((transaction) => {
    for (let at = 0; at < count; at++)
      transaction.put(utf8.encode(`k${at}`), new Uint8Array(bytes), NO_LEASE)
  })
  const client = new TestClient(hub)
  client.create({ key: 'k', end: 'l', prevKv: true })
  client.take()
  const getRow = vi.spyOn(rows, 'getRow')
  write((transaction) => transaction.deleteRange('k', 'l'))
  expect(getRow.mock.calls.length).toBeLessThanOrEqual(readsMax)
  for (let round = 0; round < 3; round++) settle()
  const [response] = client.take()
  expect(response?.events.filter(({ prevKv }) => prevKv?.value.length === bytes).length).toBe(count)
})

test('a StreamCall is assignable to WatchSink', () => {
  const asSink = (call: StreamCall<never>): WatchSink => call
  expect(asSink).toBeTypeOf('function')
})
