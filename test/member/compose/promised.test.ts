// Goal: a completion callback is converted to a promise. Method: one result and one failure.
import { expect, test } from 'vitest'
import { promised, promisedVoid } from '../../../src/store/backend/promised.js'

test('a result resolves the promise, and a failure rejects it unchanged', async () => {
  const failure = new Error('failed')
  expect(await promised<number>((done) => done(undefined, 0))).toBe(0)
  expect(await promisedVoid((done) => done(undefined))).toBe(true)
  await expect(promised((done) => done(failure, undefined))).rejects.toBe(failure)
  await expect(promisedVoid((done) => done(failure))).rejects.toBe(failure)
})
