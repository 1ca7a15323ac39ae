/** The worker of `ImportThread`: imports an etcd database file. */
import { closeSync, openSync } from 'node:fs'
import { parentPort, workerData } from 'node:worker_threads'
import { invariant } from '../../../base/invariant.js'
import { databaseEntries } from '../../../store/backend/database-entries.js'
import { BoltFile } from '../../../store/bolt/bolt-file.js'
import { readAhead } from '../../fs/read-ahead.js'
import { installNativeCrc32c } from '../../native-crc32c.js'
import type { ImportSource } from './import-thread.js'
import { buildLevel } from './level-builder.js'

invariant(parentPort !== null, 'runs as a worker thread')
installNativeCrc32c()
const { path, bytes, index, directory } = workerData as ImportSource & {
  readonly directory: string
}
const file = openSync(path, 'r')
try {
  const from = new BoltFile(readAhead(file, { path, bytes }), bytes)
  parentPort.postMessage(await buildLevel(directory, databaseEntries(from, index)))
} finally {
  closeSync(file)
}
