import { expect, test } from 'vitest'
import { withoutRealWorld, withRejections } from './guard.js'

// Goal: the guard detects what a run must not do. Method: runs that do it.

test('a run that sets a real timer fails, and real timers are restored afterwards', async () => {
  await expect(withoutRealWorld(async () => setTimeout(() => undefined, 0))).rejects.toThrow(
    'outside the simulated',
  )
  await new Promise((resolve) => setTimeout(resolve, 0))
})

test('ticks run in order within a run, which yields only to microtasks', async () => {
  const { nextTick } = process
  const seen: string[] = []
  await withoutRealWorld(async () => {
    process.nextTick(() => process.nextTick((name: string) => seen.push(name), 'nested'))
    process.nextTick(() => seen.push('second'))
    await undefined
    expect(seen).toEqual(['second', 'nested'])
  })
  expect(process.nextTick).toBe(nextTick)
})

test('only unhandled rejections are reported', async () => {
  const looked = await withRejections(async () => {
    await Promise.reject(new Error('seen')).catch(() => undefined)
    return 1
  })
  expect(looked).toEqual({ result: 1, rejections: [] })
  const listeners = process.listeners('unhandledRejection')
  process.removeAllListeners('unhandledRejection')
  try {
    const missed = await withRejections(async () => {
      void Promise.reject(new Error('nobody looks'))
      return 2
    })
    expect(missed).toEqual({ result: 2, rejections: [new Error('nobody looks')] })
  } finally {
    for (const listener of listeners) process.on('unhandledRejection', listener)
  }
})
