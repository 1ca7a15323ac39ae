// Goal: the console does not skip a revision that the member could not send. Method: the responses
// with which a member cancels a watch.
import { expect, test } from 'vitest'
import { watchKeys } from '../../console/member/key-watch.js'

function firstUpdateFor(response: object) {
  const calls = { watch: () => [{ header: {}, canceled: true, ...response }] }
  return watchKeys({ calls, prefix: 'a', signal: new AbortController().signal } as never).next()
}

test('a compaction lets the watch resume', async () => {
  const { value } = await firstUpdateFor({ compact_revision: '5' })
  expect(value).toEqual({ kind: 'compacted', revision: '5' })
})

test('an oversized revision fails the watch with the reason', async () => {
  const response = { compact_revision: '5', cancel_reason: 'the events do not fit' }
  await expect(firstUpdateFor(response)).rejects.toThrow('the events do not fit')
})
