// Goal: a database with invalid rows is rejected with a message for operators. Method: constructed
// rows in place of a file.
import { expect, test } from 'vitest'
import { hashOfKeys } from '../../../../src/cmd/etcdutl/backend/offline-store.js'
import { statusOf } from '../../../../src/cmd/etcdutl/backend/status.js'
import type { StoredRows } from '../../../../src/cmd/etcdutl/backend/stored-rows.js'
import { encodeRowKey } from '../../../../src/core/mvcc/row-key.js'

test('out-of-order and truncated rows are reported as corruption', async () => {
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
