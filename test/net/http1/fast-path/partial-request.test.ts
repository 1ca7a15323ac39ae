// Goal: a request is complete once all its bytes have arrived. Method: add chunks manually.
import { expect, test } from 'vitest'
import { PartialRequest } from '../../../../src/net/http1/fast-path/partial-request.js'

test('chunks are joined into one request, including any bytes after it', () => {
  const partial = new PartialRequest(Buffer.from('ab'), 5)
  expect(partial.add(Buffer.from('c'))).toBeUndefined()
  expect(String(partial.add(Buffer.from('defg')))).toBe('abcdefg')
})

test('a large request is reassembled from chunks of any size', () => {
  const all = Buffer.from(Array.from({ length: 40_000 }, (_, at) => at % 251))
  for (const piece of [7, 1000, 30_000]) {
    const partial = new PartialRequest(all.subarray(0, 5), all.length)
    let whole: Buffer | undefined
    for (let at = 5; at < all.length; at += piece) whole = partial.add(all.subarray(at, at + piece))
    expect(whole?.equals(all)).toBe(true)
  }
})
