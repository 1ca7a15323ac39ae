// Goal: an undo reads the history to its end, and stays safe if silence hides an event. Method: a
// scripted watch on a job that wrote revision 5, in a cluster that is at revision 9.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { fingerprintOf, planJobUndo } from '../../../../console/member/bulk/job-undo.js'
import type { KeyStore } from '../../../../src/key-restore/key-store.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const header = { revision: '9' }
const own = { header, events: [{ kv: { key: btoa('a'), mod_revision: '5' } }] }

/** The watch yields these responses, and is silent afterwards. */
async function planAfter(...responses: object[]): Promise<unknown> {
  async function* watch(_request: unknown, signal: AbortSignal): AsyncGenerator<never> {
    yield* [{ header, created: true }, ...responses] as never[]
    await new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
  }
  const store = { range: async () => ({ revision: 9 }) } as unknown as KeyStore
  const fingerprint = fingerprintOf({ key: 'a', value: '' })
  const writes = { range: { key: 'a', end: 'b' }, revisions: [{ first: 5, last: 5 }], fingerprint }
  const calls = { watch, requestProgress: () => undefined }
  const planning = planJobUndo(writes, store, calls, new AbortController().signal).catch(String)
  await vi.runAllTimersAsync()
  return planning
}

test('the conditions are based on the last revision whose events are known', async () => {
  expect(await planAfter(own, { header })).toMatchObject({ sourceRevision: 4, baseRevision: 9 })
  expect(await planAfter(own)).toMatchObject({ sourceRevision: 4, baseRevision: 5 })
})

test("silence before the job's own events is an error, and so is a compaction", async () => {
  expect(await planAfter()).toContain('The connection was lost')
  const compacted = { header, canceled: true, compact_revision: '7' }
  expect(await planAfter(compacted)).toContain('has been compacted')
})
