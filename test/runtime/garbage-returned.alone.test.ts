// Goal: what a compacting collection frees goes back to the system, on each version of V8. Method: 80 MB of small objects
// that become old, and the resident size of this process.
import { expect, test, vi } from 'vitest'
import { collectGarbage } from '../../src/runtime/garbage-collection.js'

test('the resident size falls by most of what was freed', async () => {
  const made = Array.from({ length: 1_000_000 }, (_, at) => ({ at, text: [at] }))
  collectGarbage('major')
  const beforeBytes = process.memoryUsage.rss()
  made.length = 0
  collectGarbage('compact')
  // Another thread of V8 unmaps the pages.
  await vi.waitFor(() => expect(process.memoryUsage.rss()).toBeLessThan(beforeBytes - 50e6), 5000)
})
