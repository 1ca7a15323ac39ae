// Goal: a completion becomes a promise with its result or its failure. Method: both.
import { expect, test } from 'vitest'
import { promised, promisedVoid } from '../../../src/store/backend/promised.js'

test('a result resolves, and a failure rejects with itself', async () => {
  const failure = new Error('failed')
  expect(await promised<number>((done) => done(undefined, 0))).toBe(0)
  expect(await promisedVoid((done) => done(undefined))).toBe(true)
  await expect(promised((done) => done(failure, undefined))).rejects.toBe(failure)
  await expect(promisedVoid((done) => done(failure))).rejects.toBe(failure)
})
