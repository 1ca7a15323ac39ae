// Goal: each field type is encoded, decoded and omitted as protobuf specifies. Method: literal
// bytes for a message that is declared again in each test, because a codec caches its compiled
// form.
import { expect, test } from 'vitest'
import {
  always,
  bytes,
  type Codec,
  counter,
  define,
  enumeration,
  message,
  oneof,
  optional,
  repeated,
  string,
  uint32,
} from '../../src/wire/codec.js'
import { WireError } from '../../src/wire/reader.js'

const hex = (text: string): Uint8Array =>
  new Uint8Array(Buffer.from(text.replaceAll(' ', ''), 'hex'))

function declare() {
  const Inner = define('test.Inner', { number: always(uint32(1)) })
  return define('test.Message', {
    count: always(counter(1)),
    name: always(string(2)),
    kind: always(enumeration(3, ['NONE', 'ONE'])),
    inner: always(message(4, () => Inner)),
    ...oneof('choice', { left: optional(uint32(5)), right: optional(string(6)) }),
    numbers: repeated(uint32(7)),
    maybe: message(8, () => Inner),
    far: bytes(200),
  })
}
const EMPTY = {
  count: 0,
  name: '',
  kind: 'NONE',
  inner: { number: 0 },
  left: undefined,
  right: undefined,
  numbers: [],
  maybe: undefined,
  far: new Uint8Array(0),
}

test('required fields are encoded even if absent, and other fields are not', () => {
  expect(Buffer.from(declare().encode({})).toString('hex')).toBe('08001200180022020800')
})

test('absent fields have their defaults after create and decode', () => {
  expect(declare().create()).toEqual(EMPTY)
  expect(declare().decode(new Uint8Array(0))).toEqual(EMPTY)
})

test.each([
  ['28 01 32 01 61', { left: undefined, right: 'a' }],
  ['32 01 61 28 01', { left: 1, right: undefined }],
  ['3a 02 01 02 38 03', { numbers: [1, 2, 3] }],
  ['38 01 3a 02 02 03', { numbers: [1, 2, 3] }],
  ['18 01 22 02 08 05 42 00', { kind: 'ONE', inner: { number: 5 }, maybe: { number: 0 } }],
  ['c2 0c 01 ff', { far: Uint8Array.of(0xff) }],
])('%s is decoded', (text, fields) => {
  expect(declare().decode(hex(text))).toEqual({ ...EMPTY, ...fields })
})

test.each([
  ['0a 00', 'proto: wrong wireType = 2 for field 1 of test.Message'],
  ['3a 01 80 00', 'unexpected EOF'],
  ['22 01 08 05', 'unexpected EOF'],
])('%s is rejected with a reason', (text, reason) => {
  const decode = (): unknown => (declare() as Codec<unknown>).decode(hex(text))
  expect(decode).toThrow(WireError)
  expect(decode).toThrow(reason)
})
