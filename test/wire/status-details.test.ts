// Goal: a server's RetryInfo delay is parsed, and anything else gives no delay. Method: literal
// google.rpc.Status messages.
import { expect, test } from 'vitest'
import { retryDelayMs } from '../../src/wire/status-details.js'

/** A length-delimited field. */
const field = (number: number, content: Uint8Array | string): Buffer => {
  const bytes = Buffer.from(content)
  return Buffer.concat([Buffer.of(number * 8 + 2, bytes.length), bytes])
}
const detail = (type: string, value: Uint8Array): Buffer =>
  field(3, Buffer.concat([field(1, `type.googleapis.com/${type}`), field(2, value)]))
const other = detail('google.rpc.ErrorInfo', field(1, 'why'))
/** 3 seconds and 500 ms. */
const delay = Buffer.from('08031080cab5ee01', 'hex')

test.each([
  [
    'seconds and nanoseconds',
    Buffer.concat([other, detail('google.rpc.RetryInfo', field(1, delay))]),
    3500,
  ],
  ['no time', detail('google.rpc.RetryInfo', Buffer.alloc(0)), 0],
  ['other details', other, undefined],
  ['no details', Buffer.alloc(0), undefined],
  ['an invalid status', Buffer.from('ff', 'hex'), undefined],
])('%s', (_, status, delayMs) => {
  expect(retryDelayMs(status)).toBe(delayMs)
})
