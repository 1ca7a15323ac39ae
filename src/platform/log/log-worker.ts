/** The worker of `ThreadedFileSink`: appends the lines that it receives to one file, in order. */
import { parentPort, workerData } from 'node:worker_threads'
import { failureText } from '../../base/failure-text.js'
import { invariant } from '../../base/invariant.js'
import { setTimeout } from '../timers.js'
import { createFileWriter } from './file-writer.js'
import type { LogWorkerData, LogWorkerStatus } from './threaded-file-sink.js'

/** Delay before a failed write is repeated, ms. */
const RETRY_MS = 1000

invariant(parentPort !== null, 'runs as a worker thread')
const port = parentPort
const { target, written } = workerData as LogWorkerData
const file = createFileWriter(target)
const report = (status: LogWorkerStatus): void => port.postMessage(status)
/** The sender bounds this queue. */
const lines: Uint8Array[] = []
let hasFailed = false

function writeLines(): void {
  try {
    for (let line = lines[0]; line !== undefined; line = lines[0]) {
      const taken = file.write(line)
      if (taken < line.length) lines[0] = line.subarray(taken)
      else lines.shift()
      Atomics.add(written, 0, taken)
      Atomics.notify(written, 0)
    }
    if (hasFailed) report({ failure: undefined })
    hasFailed = false
  } catch (error) {
    if (!hasFailed) report({ failure: failureText(error) })
    hasFailed = true
    setTimeout(writeLines, RETRY_MS)
  }
}

port.on('message', (line: Uint8Array) => {
  lines.push(line)
  if (!hasFailed) writeLines()
})
report({ failure: undefined })
