// Goal: near the memory limit, an idle client thread frees its garbage, which the main thread cannot
// collect. Method: a real thread drops old buffers and then allocates nothing, with a limit that the
// process has exceeded.
import { once } from 'node:events'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'

const built = (path: string): string => JSON.stringify(pathToFileURL(`dist/${path}.js`).href)

/** Reports whether its buffer is freed within four samples. */
const THREAD = `(async () => {
  const { parentPort } = require('node:worker_threads')
  const { setTimeout: pause } = require('node:timers/promises')
  const { watchThreadMemory } = await import(${built('server/workers/thread-memory')})
  const { MemoryBudget } = await import(${built('base/scheduling/memory-budget')})
  const { collectGarbage } = await import(${built('runtime/garbage-collection')})
  globalThis.kept = new Uint8Array(1 << 20)
  const garbage = new WeakRef(globalThis.kept)
  collectGarbage('major')
  collectGarbage('major')
  globalThis.kept = undefined
  watchThreadMemory(1 << 20, new MemoryBudget())
  for (let left = 4; left > 0; left--) await pause(250)
  parentPort.postMessage(garbage.deref() === undefined)
})()`

test('a client thread frees its garbage near the memory limit', async () => {
  const worker = new Worker(THREAD, { eval: true })
  onTestFinished(async () => void (await worker.terminate()))
  expect(await once(worker, 'message')).toEqual([true])
})
