import { expect, test } from 'vitest'
import { type OnEnd, restoreVerified } from '../../../src/server/startup/restore-verified.js'

// Goal: a start on a damaged store names the damage, however the member came across it. Method: the check ends after
// the restoration has failed in each way that it can.
const damaged = { verified: () => Promise.reject(new Error('block checksum mismatch')) }
const whole = { verified: () => Promise.resolve() }

test('damage is named when the member was restored, could not be, or never is', async () => {
  const ends: string[] = []
  const onEnd: OnEnd = (_reason, message) => {
    ends.push(message)
  }
  const ways = [
    () => Promise.resolve('restored'),
    () => Promise.reject(new Error('bad entry in block')),
    (end: OnEnd) => {
      end('failed', 'failed to write the backend', undefined)
      return new Promise<string>(() => undefined)
    },
  ]
  for (const way of ways)
    await expect(restoreVerified(damaged, onEnd, way)).rejects.toThrow('block checksum mismatch')
  expect(ends).toEqual([])
})

test('on a whole store everything is passed on', async () => {
  const ends: string[] = []
  let end: OnEnd = () => undefined
  const restored = restoreVerified(
    whole,
    (_reason, message) => ends.push(message),
    (onEnd) => {
      end = onEnd
      onEnd('failed', 'early', undefined)
      return Promise.resolve('restored')
    },
  )
  expect(await restored).toBe('restored')
  end('failed', 'late', undefined)
  expect(ends).toEqual(['early', 'late'])
  const failing = restoreVerified(
    whole,
    () => undefined,
    () => Promise.reject(new Error('no')),
  )
  await expect(failing).rejects.toThrow('no')
})
