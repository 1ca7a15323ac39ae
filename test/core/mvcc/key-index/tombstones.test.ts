// Goal: no reader can tell whether a tombstone has a link, and a deletion and its compaction need
// no memory for links. Method: random histories, against a plain list of each key's rows.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { KeyIndex, NO_SLOT } from '../../../../src/core/mvcc/key-index/key-index.js'
import { tombstoneBytes } from '../../../../src/core/mvcc/stored-key-value.js'

/** Version 0 is a tombstone. */
type Row = Parameters<KeyIndex['restore']>[1] & { readonly key: string }

const KEYS = ['a', 'b', 'c']
const sum = (rows: readonly Row[]): number => rows.reduce((total, { bytes }) => total + bytes, 0)

/** An index, and the rows that it must have. */
class History {
  index = new KeyIndex()
  rows: Row[] = []
  main = 1
  sub = 0

  rowsOf(key: string): Row[] {
    return this.rows.filter((row) => row.key === key)
  }

  put(key: string): void {
    const { main, sub } = this
    const last = this.rowsOf(key).at(-1)
    const createRevision = last?.version ? last.createRevision : main
    const [version, bytes] = [(last?.version ?? 0) + 1, 10 * main + sub]
    this.index.setRowBytes(this.index.put(key, main, this.sub++), bytes)
    this.rows.push({ key, main, sub, createRevision, version, bytes })
  }

  /** Deletes one key, or all keys from it on. */
  delete(start: string, isBulk: boolean): void {
    const { index, main } = this
    const live = index.liveSlots(start, isBulk ? undefined : `${start}\0`)
    if (isBulk) index.deleteMany(live, main, this.sub)
    else for (const slot of live) index.delete(index.keyOf(slot), slot, main, this.sub)
    for (const key of index.keys.list(live)) {
      const bytes = tombstoneBytes(key.length)
      this.rows.push({ key, main, sub: this.sub++, createRevision: 0, version: 0, bytes })
    }
  }

  compact(main: number, keepsTombstone: boolean): void {
    const { index } = this
    const { chains } = index
    const isKept = (row: Row): boolean =>
      row.main > main ||
      (row === this.rowsOf(row.key).findLast((other) => other.main <= main) &&
        (row.version > 0 || (keepsTombstone && row.main === main)))
    const freed: string[] = []
    for (let slot = 0; slot < index.slotEnd; slot++) {
      index.compactSlot(slot, { main, keepsTombstone }, (link) => {
        const fields = [chains.main(link), chains.sub(link), chains.rowBytes(link)]
        freed.push([...fields, chains.isTombstone(link)].join())
      })
    }
    const gone = this.rows.filter((row) => !isKept(row))
    expect(freed.sort()).toEqual(
      gone.map((row) => [row.main, row.sub, row.bytes, row.version === 0].join()).sort(),
    )
    this.rows = this.rows.filter((row) => !gone.includes(row))
  }

  /** Another writer's tombstones may have further fields, which `extraBytes` stands for. */
  restart(extraBytes: number): void {
    this.rows = this.rows.map((row) => ({ ...row, bytes: row.bytes + extraBytes }))
    this.index = new KeyIndex()
    for (const row of this.rows) this.index.restore(row.key, row)
    this.index.endRestore()
  }

  check(key: string): void {
    const { index } = this
    const [slot, rows] = [index.slotOf(key), this.rowsOf(key)]
    expect(slot === NO_SLOT).toBe(rows.length === 0)
    if (slot === NO_SLOT) return
    const bytesOf = (row: Row | undefined): number => (row?.version ? row.bytes : 0)
    const last = rows.at(-1) as Row
    const actual: unknown[] = [index.createRevision(slot), index.version(slot), index.isLive(slot)]
    const expected: unknown[] = [last.createRevision, last.version, last.version > 0]
    actual.push(index.chains.rowBytes(index.liveLink(slot)), index.historyOf(slot))
    const bytes = sum(rows.filter(({ version }) => version > 0)) - bytesOf(last)
    expected.push(bytesOf(last), { rowCount: rows.length, bytes })
    for (let main = 1; main <= this.main + 1; main++) {
      const newest = rows.findLast((row) => row.main <= main)
      actual.push(index.hasRowAt(slot, main), index.hasTombstoneAt(slot, main))
      expected.push(newest !== undefined, newest?.main === main && newest.version === 0)
      for (const subEnd of [0, 1, 2, 3, Number.POSITIVE_INFINITY]) {
        const isBefore = (row: Row) => row.main < main || (row.main === main && row.sub < subEnd)
        actual.push(index.chains.rowBytes(index.visibleAt(slot, main, subEnd)))
        expected.push(bytesOf(rows.findLast(isBefore)))
      }
    }
    expect(JSON.stringify(actual)).toBe(JSON.stringify(expected))
  }
}

test('the index equals a list of rows after any puts, deletions, compactions and restarts', () => {
  const anyChange = fc.tuple(
    fc.constantFrom('put', 'put', 'delete', 'delete many'),
    fc.constantFrom(...KEYS),
  )
  const anyRevision = fc.record({
    changes: fc.array(anyChange, { maxLength: 4 }),
    compaction: fc.option(fc.tuple(fc.nat(2), fc.boolean()), { freq: 2 }),
    restart: fc.option(fc.nat(1), { freq: 2 }),
  })
  const property = fc.property(fc.array(anyRevision), (revisions) => {
    const history = new History()
    for (const { changes, compaction, restart } of revisions) {
      history.main++
      history.sub = 0
      for (const [kind, key] of changes) {
        if (kind === 'put') history.put(key)
        else history.delete(key, kind === 'delete many')
      }
      if (compaction !== null) history.compact(history.main - compaction[0], compaction[1])
      if (restart !== null) history.restart(restart)
      for (const key of KEYS) history.check(key)
      expect(history.index.revisionCount).toBe(history.rows.length)
    }
  })
  fc.assert(property)
})

test.each([
  ['a deletion', false],
  ['a restored deletion', true],
])('%s and its compaction allocate no link for each key', (_what, restarts) => {
  const history = new History()
  for (let at = 0; at < 100; at++) history.put(`k${at}`)
  history.main++
  history.delete('', true)
  if (restarts) history.restart(0)
  history.compact(history.main, true)
  const { index } = history
  // Links are numbered as they are allocated, and a freed one is used first.
  expect(index.liveLink(index.put('new', 3, 0))).toBeLessThanOrEqual(101)
})
