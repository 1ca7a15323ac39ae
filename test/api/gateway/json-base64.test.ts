// Goal: base64 is decoded as in Go, not as in Node.js: like encoding/base64 in headers, and like
// protojson in requests.
import { expect, test } from 'vitest'
import { bytesFromBase64, writeBase64 } from '../../../src/api/gateway/json-base64.js'
import { Writer } from '../../../src/wire/writer.js'

function inHeader(text: string): string {
  try {
    return Buffer.from(bytesFromBase64(text)).toString('latin1')
  } catch (error) {
    return (error as Error).message.replace('illegal base64 data at input byte', 'byte')
  }
}

function inRequest(text: string): string | undefined {
  const writer = new Writer()
  if (!writeBase64(text, writer)) return undefined
  const [length, ...bytes] = writer.view()
  expect(length).toBe(bytes.length)
  return Buffer.from(bytes).toString('latin1')
}

test.each([
  ['', '', ''],
  ['YQ==', 'a', 'a'],
  ['YR==', 'a', 'a'],
  ['YWI=', 'ab', 'ab'],
  ['YWJj', 'abc', 'abc'],
  // With its line breaks the text has an odd length, so that protojson expects no padding.
  ['YWJj\r\nYQ==\n', 'abca', undefined],
  ['YWJj\r\nYQ==\r\n', 'abca', 'abca'],
  ['YQ', 'byte 0', 'a'],
  ['YWI', 'byte 0', 'ab'],
  ['YWJjZ', 'byte 4', undefined],
  ['YQ=', 'byte 3', undefined],
  ['YQ===', 'byte 4', undefined],
  ['YQ==YQ==', 'byte 4', undefined],
  ['YQ=a', 'byte 2', undefined],
  ['Y===', 'byte 1', undefined],
  ['Y Q=', 'byte 1', undefined],
  ['-_-_', 'byte 0', '\xfb\xff\xbf'],
  ['-_-+', 'byte 0', undefined],
  // The low byte of the first character's code is that of `a`.
  ['šWJj', 'byte 0', undefined],
])('%j is %j in a header and %j in a request', (text, header, request) => {
  expect([inHeader(text), inRequest(text)]).toEqual([header, request])
})
