// Goal: a throttled write waits for a rate limit, but not for ever for an overloaded member.
import { expect, test } from 'vitest'
import { retryThrottled } from '../../src/key-restore/throttling.js'

test.each([
  ['etcdserver: too many requests', 5, 'written'],
  ['etcdserver: too many requests', 100, 'etcdserver: too many requests'],
  ['the tenant has reached its limit of 5 writes per second', 100, 'written'],
])('"%s", %i times, ends as "%s"', async (message, failureCount, outcome) => {
  let attempts = 0
  const send = async () =>
    attempts++ < failureCount ? Promise.reject(new Error(message)) : 'written'
  const result = retryThrottled(send, { writeCount: 1, sleep: async () => undefined })
  expect(await result.catch((error) => error.message)).toBe(outcome)
})
