// Goal: a worker thread maps little memory for code. Method: a thread that reports its limits.
import { once } from 'node:events'
import { expect, test } from 'vitest'
import { startWorker } from '../../src/platform/start-worker.js'

test("a worker has a small code range, and keeps its caller's limits", async () => {
  const program = `const threads = require('node:worker_threads')
    threads.parentPort.postMessage(threads.resourceLimits)`
  const resourceLimits = { maxYoungGenerationSizeMb: 1 }
  const [limits] = await once(startWorker(program, { eval: true, resourceLimits }), 'message')
  expect(limits).toMatchObject({ ...resourceLimits, codeRangeSizeMb: 32 })
})
