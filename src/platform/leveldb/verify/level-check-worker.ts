/** The worker of `TableThreads`: verifies LevelDB tables. */
import { parentPort, workerData } from 'node:worker_threads'
import { invariant } from '../../../base/invariant.js'
import { installNativeCrc32c } from '../../native-crc32c.js'
import { type TableQueue, verifyQueued } from './table-queue.js'

invariant(parentPort !== null, 'runs as a worker thread')
installNativeCrc32c()
parentPort.postMessage([...verifyQueued(workerData as TableQueue)])
