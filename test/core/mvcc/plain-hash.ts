import { crc32c } from '../../../src/base/bytes/crc32c.js'
import type { Row } from '../../../src/core/mvcc/rows.js'
import { bytes, type Fixture } from '../../store/backend/store-fixture.js'

/** All rows of a store with a main revision of `from` or later. */
export async function rowsOf(
  { backend }: Pick<Fixture, 'backend'>,
  from = 0,
): Promise<readonly Row[]> {
  const cursor = backend.rows.rowCursor(from, Number.MAX_SAFE_INTEGER)
  const rows: Row[] = []
  for (let length = -1; length < rows.length; ) {
    length = rows.length
    rows.push(...(await new Promise<readonly Row[]>((resolve) => cursor.next(1000, resolve))))
  }
  cursor.close()
  return rows
}

/** etcd's HashKV of these rows: the bucket's name, then key and value of each. */
export function plainHash(rows: readonly Row[]): number {
  let hash = crc32c(bytes('key'))
  for (const { main, sub, isTombstone, value } of rows) {
    const key = Buffer.from(`\0\0\0\0\0\0\0\0_\0\0\0\0\0\0\0\0${isTombstone ? 't' : ''}`, 'latin1')
    key.writeBigUInt64BE(BigInt(main), 0)
    key.writeBigUInt64BE(BigInt(sub), 9)
    hash = crc32c(value, 0, value.length, crc32c(key, 0, key.length, hash))
  }
  return hash
}
