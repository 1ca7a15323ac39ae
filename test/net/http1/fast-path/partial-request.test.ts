// Goal: a request is whole once all its bytes have come, and one that takes too long is given up. Method: pieces by hand.
import { afterEach, expect, test, vi } from 'vitest'
import { BODY_MS_MAX, PartialRequest } from '../../../../src/net/http1/fast-path/partial-request.js'

afterEach(() => void vi.useRealTimers())

test('pieces become one request, with what came behind it', () => {
  vi.useFakeTimers()
  const onSlow = vi.fn()
  const partial = new PartialRequest(Buffer.from('ab'), 5, onSlow)
  expect(partial.add(Buffer.from('c'))).toBeUndefined()
  expect(String(partial.add(Buffer.from('defg')))).toBe('abcdefg')
  vi.runAllTimers()
  expect(onSlow).not.toHaveBeenCalled()
})

test('a large one comes whole, however it is cut', () => {
  vi.useFakeTimers()
  const all = Buffer.from(Array.from({ length: 40_000 }, (_, at) => at % 251))
  for (const piece of [7, 1000, 30_000]) {
    const partial = new PartialRequest(all.subarray(0, 5), all.length, vi.fn())
    let whole: Buffer | undefined
    for (let at = 5; at < all.length; at += piece) whole = partial.add(all.subarray(at, at + piece))
    expect(whole?.equals(all)).toBe(true)
  }
})

test('the rest does not come: what has come is given back', () => {
  vi.useFakeTimers()
  const onSlow = vi.fn()
  const partial = new PartialRequest(Buffer.from('ab'), 5, onSlow)
  partial.add(Buffer.from('c'))
  vi.advanceTimersByTime(BODY_MS_MAX - 1)
  expect(onSlow).not.toHaveBeenCalled()
  vi.advanceTimersByTime(1)
  expect(onSlow).toHaveBeenCalledOnce()
  expect(String(partial.stop())).toBe('abc')
})
