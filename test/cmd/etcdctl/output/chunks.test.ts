// Goal: output of any size leaves in bounded chunks, with the bytes of the unchunked encoding.
// Method: values of sizes around the chunk limits, compared with encodings of whole strings.
import { expect, test } from 'vitest'
import { bytesFromText, textFromBytes } from '../../../../src/base/bytes/byte-text.js'
import { goQuote } from '../../../../src/base/format/go-quote.js'
import { CHUNK_BYTES } from '../../../../src/cli/output-buffer.js'
import type { OutputFormat } from '../../../../src/cli/output-format.js'
import { outputBytes, printResult } from '../../../../src/cli/printable.js'
import { rangeOutput } from '../../../../src/cmd/etcdctl/commands/kv/get.js'
import { lazyRangeMethod } from '../../../../src/cmd/etcdctl/commands/kv/lazy-range.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import { RangeResponse } from '../../../../src/wire/rpc.js'

/** Escapes, visible and invisible characters of each length, and invalid UTF-8. */
const PATTERN = bytesFromText(
  'plain "\\\n\0\x7f é\u00a0€\u202e😀\u{e0001}\ufffd\udcff\udce2\udc82.',
)
const SIZES = [1, 33, CHUNK_BYTES / 4 + 1, (CHUNK_BYTES / 4) * 3 + 1, CHUNK_BYTES - 1, CHUNK_BYTES]
const pairs = SIZES.map((size) => ({ key: Buffer.from('k'), value: Buffer.alloc(size, PATTERN) }))
const response = RangeResponse.create({ kvs: pairs.map((pair) => KeyValue.create(pair)), count: 6 })

const each = (format: (value: Buffer) => string, separator = ''): string =>
  pairs.map(({ value }) => format(value)).join(separator)
const NUMBERS = '"CreateRevision" : 0\n"ModRevision" : 0\n"Version" : 0\n'

test.each<[OutputFormat, boolean, () => string]>([
  ['simple', false, () => each((value) => `k\n${textFromBytes(value)}\n`)],
  [
    'simple',
    true,
    () => each((value) => `\\x6b\n${value.toString('hex').replace(/../g, '\\x$&')}\n`),
  ],
  ['protobuf', false, () => textFromBytes(RangeResponse.encode(response))],
  [
    'json',
    false,
    () =>
      `{"kvs":[${each((value) => `{"key":"aw==","value":"${value.toString('base64')}"}`, ',')}],"count":6}\n`,
  ],
  [
    'fields',
    false,
    () =>
      '"ClusterID" : 0\n"MemberID" : 0\n"RaftTerm" : 0\n' +
      each(
        (value) =>
          `"Key" : "k"\n${NUMBERS}"Value" : ${goQuote(textFromBytes(value))}\n"Lease" : 0\n`,
      ) +
      '"More" : false\n"Count" : 6\n',
  ],
])('a range is printed in chunks: %s, hex %s', (format, isHex, expected) => {
  const chunks: Buffer[] = []
  const out = (data: string | Uint8Array): void => void chunks.push(Buffer.from(data))
  const received = lazyRangeMethod.response.decode(RangeResponse.encode(response))
  printResult({ out }, rangeOutput(received, { isHex }), format, isHex)
  expect(Buffer.concat(chunks).equals(bytesFromText(expected()))).toBe(true)
  // Only a single value with its protobuf tags may exceed a chunk.
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(CHUNK_BYTES + 20)
})

test.each([
  1,
  CHUNK_BYTES / 2,
  CHUNK_BYTES + 1,
])('text of %i characters keeps its bytes', (length) => {
  const text = 'é\udcffa'.repeat(length).slice(0, length)
  const written = outputBytes((out) => {
    out.text('>')
    out.text(text)
  })
  expect(Buffer.compare(written, bytesFromText(`>${text}`))).toBe(0)
})

test('an invalid pair fails the command', () => {
  // The key claims five bytes, in a pair of two.
  const { kvs } = lazyRangeMethod.response.decode(Uint8Array.of(0x12, 2, 0x0a, 5))
  expect(() => [...kvs]).toThrow('the server sent an invalid key-value pair: unexpected EOF')
})
