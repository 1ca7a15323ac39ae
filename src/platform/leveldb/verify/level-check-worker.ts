/** The worker of `TableThreads`: verifies LevelDB tables. */
import { parentPort, workerData } from 'node:worker_threads'
import { invariant } from '../../../base/invariant.js'
import { type TableQueue, verifyQueued } from './table-queue.js'

invariant(parentPort !== null, 'runs as a worker thread')
parentPort.postMessage([...verifyQueued(workerData as TableQueue)])
