/** The worker of `TableThreads`: verifies LevelDB tables. */
import { parentPort, workerData } from 'node:worker_threads'
import { invariant } from '../../base/invariant.js'
import { type TableQueue, takeSound } from './table-queue.js'

invariant(parentPort !== null, 'runs as a worker thread')
parentPort.postMessage([...takeSound(workerData as TableQueue)])
