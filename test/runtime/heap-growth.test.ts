// Goal: a small heap gets some headroom under a light load, and more under any other. Method:
// simulated heap sizes and collections.
import { expect, test } from 'vitest'
import { HeapGrowthTuner } from '../../src/runtime/heap-growth.js'

function setup(mebibytes: number) {
  const heap = { mebibytes }
  const percents: number[] = []
  const tuner = new HeapGrowthTuner({
    heapBytes: () => heap.mebibytes * 1024 ** 2,
    setGrowth: (percent) => percents.push(percent),
  })
  return { heap, percents, tuner }
}

test('under a light load, only a small heap may double', () => {
  const { heap, percents, tuner } = setup(25)
  tuner.setWorking(false)
  heap.mebibytes = 500
  tuner.setWorking(false)
  expect(percents).toEqual([100, 0])
})

test('a load adds headroom before its first collection, until it ends', () => {
  const { percents, tuner } = setup(18)
  tuner.setWorking(true)
  tuner.onCollected(0.1)
  expect(percents).toEqual([400])
  tuner.setWorking(false)
  expect(percents).toEqual([400, 100])
})

test('a burst adds headroom before it is reported as load', () => {
  const { percents, tuner } = setup(18)
  tuner.setWorking(false)
  tuner.onCollected(0.1)
  expect(percents).toEqual([100])
  tuner.onCollected(0.9)
  expect(percents).toEqual([100, 400])
})

test('the growth percentage falls as the heap grows', () => {
  const { heap, percents, tuner } = setup(0)
  for (const mebibytes of [8, 36, 72, 500]) {
    heap.mebibytes = mebibytes
    tuner.onCollected(1)
  }
  expect(percents).toEqual([500, 200, 100, 0])
})
