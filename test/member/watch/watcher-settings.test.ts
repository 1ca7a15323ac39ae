// Goal: interning never gives a watcher another watcher's settings. Method: intern every
// combination twice.
import { expect, test } from 'vitest'
import { internSettings } from '../../../src/member/watch/watcher.js'

test('equal settings are interned to one object, and different ones are not', () => {
  const all = Array.from({ length: 32 }, (_, number) => {
    const bit = (at: number): boolean => ((number >> at) & 1) === 1
    return {
      noPut: bit(0),
      noDelete: bit(1),
      wantsPrevious: bit(2),
      wantsFragments: bit(3),
      wantsProgress: bit(4),
    }
  })
  const interned = all.map(internSettings)
  expect(interned).toEqual(all)
  expect(new Set([...interned, ...all.map(internSettings)]).size).toBe(all.length)
})
