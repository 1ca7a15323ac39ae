// Goal: a database whose rows make no sense is refused in words for an operator. Method: rows of our own in place of a
// file's.
import { expect, test } from 'vitest'
import { hashOfKeys } from '../../../../src/cmd/etcdutl/backend/offline-store.js'
import { statusOf } from '../../../../src/cmd/etcdutl/backend/status.js'
import type { StoredRows } from '../../../../src/cmd/etcdutl/backend/stored-rows.js'
import { encodeRowKey } from '../../../../src/core/mvcc/row-key.js'

test('rows out of order, and rows that are cut off, are damage', async () => {
  const key = (main: number): Uint8Array => encodeRowKey(main, 0, false)
  const empty = new Uint8Array(0)
  const outOfOrder = [3, 2].map((main) => ({ key: key(main), value: empty }))
  const cutOff = [{ key: key(2), value: Uint8Array.of(10, 200) }]
  for (const rows of [outOfOrder, cutOff]) {
    const store: StoredRows = {
      bytes: 0,
      buckets: ['key'],
      close: async () => undefined,
      rows: (bucket) => (bucket === 'key' ? rows : []),
    }
    const damage = /^the database is corrupt, use another copy: revision 2: /
    await expect(hashOfKeys(store, 0)).rejects.toThrow(damage)
    if (rows === cutOff) await expect(statusOf(store)).rejects.toThrow(damage)
  }
})
