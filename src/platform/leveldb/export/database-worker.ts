/** The worker of `DatabaseThread`: exports the backend as an etcd database file. */
import { createHash } from 'node:crypto'
import { parentPort, workerData } from 'node:worker_threads'
import { invariant } from '../../../base/invariant.js'
import { BUCKETS, bucketByte } from '../../../store/backend/buckets.js'
import { planDatabase } from '../../../store/bolt/database-writer.js'
import { installNativeCrc32c } from '../../native-crc32c.js'
import type { FrozenFiles } from '../frozen/frozen-files.js'
import { FrozenRows } from '../frozen/frozen-rows.js'
import type { ExportMessage } from './database-thread.js'

invariant(parentPort !== null, 'runs as a worker thread')
installNativeCrc32c()
const port = parentPort
const send = (message: ExportMessage, transfer: readonly ArrayBuffer[] = []): void =>
  port.postMessage(message, transfer)

const rows = new FrozenRows(workerData as FrozenFiles, bucketByte(BUCKETS[0]))
const planned = await planDatabase(
  BUCKETS.map((name) => ({ name, rows: () => rows.rowsOf(bucketByte(name)) })),
)
send({ kind: 'planned', bytes: planned.bytes })
const parts = planned.parts()
// Hashing here saves CPU time on the main thread.
const hash = createHash('sha256')
let sum: Uint8Array | undefined
port.on('message', async () => {
  const { value: part } = await parts.next()
  if (part === undefined) {
    sum ??= hash.digest()
    send({ kind: 'end', sum })
    return
  }
  hash.update(part)
  send({ kind: 'part', part }, [part.buffer as ArrayBuffer])
})
