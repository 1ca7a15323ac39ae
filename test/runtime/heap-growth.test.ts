// Goal: a small heap gets more headroom under a light load, and while it is collected often.
// Method: simulated collection times.
import { expect, test } from 'vitest'
import { HeapGrowthTuner } from '../../src/runtime/heap-growth.js'

function setup(mebibytes: number) {
  const heap = { mebibytes }
  const percents: number[] = []
  const room = new HeapGrowthTuner({
    heapBytes: () => heap.mebibytes * 1024 ** 2,
    setGrowth: (percent) => percents.push(percent),
  })
  room.setWorking(true)
  const collectAt = (...times: number[]): void => {
    for (const atMs of times) room.onCollected(atMs)
  }
  return { heap, percents, room, collectAt }
}

test('rare collections change nothing', () => {
  const { percents, room, collectAt } = setup(18)
  collectAt(0, 1000, 5000)
  room.setWorking(true)
  expect(percents).toEqual([])
})

test('under a light load, only a small heap may double', () => {
  const { heap, percents, room } = setup(25)
  for (const isWorking of [false, false, true, false]) room.setWorking(isWorking)
  heap.mebibytes = 500
  room.setWorking(false)
  expect(percents).toEqual([100, 0, 100, 0])
})

test('frequent collections add headroom, until the load ends', () => {
  const { percents, room, collectAt } = setup(18)
  collectAt(0, 200, 3000, 6000)
  expect(percents).toEqual([400])
  room.setWorking(false)
  collectAt(6500, 7000, 7500)
  expect(percents).toEqual([400, 100])
})

test('a burst adds headroom before it is reported as load', () => {
  const { percents, room } = setup(18)
  room.setWorking(false)
  for (const atMs of [0, 200]) room.onCollected(atMs, 0.1)
  expect(percents).toEqual([100])
  for (const atMs of [400, 600]) room.onCollected(atMs, 0.9)
  room.setWorking(true)
  expect(percents).toEqual([100, 400])
})

test('the growth percentage falls as the heap grows', () => {
  const { heap, percents, collectAt } = setup(0)
  collectAt(0)
  for (const mebibytes of [8, 36, 72, 500]) {
    heap.mebibytes = mebibytes
    collectAt(mebibytes)
  }
  expect(percents).toEqual([500, 200, 100, 0])
})
