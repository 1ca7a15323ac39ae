// Goal: no startup phase runs after an abort, whenever the abort comes. Method: phases that the test completes by hand.
import { expect, test, vi } from 'vitest'
import { StartupAbort } from '../../../src/server/lifecycle/startup-abort.js'

const removed = new Error('removed')

test('an abort ends the wait for a phase that never finishes', async () => {
  const startup = new StartupAbort()
  const waiting = startup.run(() => new Promise(() => {}))
  startup.abort(removed)
  await expect(waiting).rejects.toBe(removed)
})

test('an abort wins over a phase that finishes at the same time', async () => {
  const startup = new StartupAbort()
  const waiting = startup.run(async () => 'done')
  startup.abort(removed)
  await expect(waiting).rejects.toBe(removed)
})

test('no phase begins after an abort, and the first reason is kept', async () => {
  const startup = new StartupAbort()
  expect(await startup.run(async () => 'done')).toBe('done')
  startup.abort(removed)
  startup.abort(new Error('failed'))
  const phase = vi.fn(async () => undefined)
  await expect(startup.run(phase)).rejects.toBe(removed)
  expect(phase).not.toHaveBeenCalled()
})
