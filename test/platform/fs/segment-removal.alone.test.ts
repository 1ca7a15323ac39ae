// Goal: removing many segments occupies one thread of the pool that WAL writes also use. Method: `rm` is replaced and counted.
import { expect, test, vi } from 'vitest'
import { SegmentDirectory } from '../../../src/platform/fs/segment-directory.js'
import { systemError } from '../../support/system-errors.js'

const removals = vi.hoisted(() => ({ inFlight: 0, inFlightMax: 0, count: 0 }))
vi.mock('node:fs/promises', async (original) => ({
  ...(await original<typeof import('node:fs/promises')>()),
  rm: async () => {
    removals.inFlightMax = Math.max(removals.inFlightMax, ++removals.inFlight)
    await new Promise(setImmediate)
    removals.inFlight--
    if (++removals.count === 1) throw systemError('EIO', 'unlink', 'segment')
  },
}))

test('segments are removed one at a time, also after a failure, and close waits for them', async () => {
  const directory = new SegmentDirectory('/nonexistent')
  for (const id of [1, 2, 3]) directory.remove(id)
  await directory.close()
  expect(removals).toEqual({ inFlight: 0, inFlightMax: 1, count: 3 })
})
