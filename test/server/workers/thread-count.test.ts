// The automatic number of client threads fits the resource limits of the process.
import { expect, test } from 'vitest'
import { automaticThreadCount } from '../../../src/server/workers/thread-count.js'

const MEBIBYTE = 1024 ** 2
const plenty = { processors: 64, memoryBytes: 65_536 * MEBIBYTE, files: undefined }

test('no threads below four CPUs, then one per two CPUs, up to eight', () => {
  const countAt = (processors: number) => automaticThreadCount({ ...plenty, processors })
  expect([1, 2, 3.9, 4, 7, 16, 64].map(countAt)).toEqual([0, 0, 0, 2, 3, 8, 8])
})

test('the memory limit caps the thread count', () => {
  const countAt = (size: number) =>
    automaticThreadCount({ ...plenty, memoryBytes: size * MEBIBYTE })
  expect([128, 1023, 1024, 4096].map(countAt)).toEqual([0, 0, 1, 4])
})

test('threads do not use the descriptors reserved for the WAL and the backend', () => {
  const countAt = (files: number) => automaticThreadCount({ ...plenty, files })
  expect([256, 1024, 4096, 524_288].map(countAt)).toEqual([0, 1, 4, 8])
})
