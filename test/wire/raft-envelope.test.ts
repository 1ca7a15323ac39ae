// Goal: Raft log entries are interoperable with etcd. Method: decode and re-encode entries from
// etcd 3.4.23 (recorded by test/suites/interop/storage/wire-entries.test.ts), and round-trip random
// operations.
import { readFileSync } from 'node:fs'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { leaseId, requestId } from '../../src/base/ids.js'
import { allocatePadded } from '../../src/wire/padded-buffer.js'
import {
  type EntryRequest,
  isKeyChange,
  type Operation,
  openEntry,
  openOperation,
  peekRequestId,
  seal,
  sealEncoded,
  sealedPut,
} from '../../src/wire/raft-envelope.js'
import { InternalRaftRequest, RequestHeader } from '../../src/wire/raft-request.js'
import { Entry } from '../../src/wire/raftpb.js'
import { WireError } from '../../src/wire/reader.js'
import { PutRequest } from '../../src/wire/rpc.js'
import { V2Request } from '../../src/wire/v2-request.js'
import { type AnyCodec, expectSame, messageArbitrary } from './codecs.js'

const recorded = new URL('../golden/wire/etcd-3.4.23-entries.txt', import.meta.url)
const entries = readFileSync(recorded, 'utf8')
  .trim()
  .split('\n')
  .map((line) => new Uint8Array(Buffer.from(line, 'base64')))
const normal = entries
  .map((data) => Entry.decode(data))
  .filter((entry) => entry.type === 'EntryNormal')

const operations = Object.entries(InternalRaftRequest.fields).flatMap(([name, field]) =>
  field.message === undefined || name === 'v2' || name === 'header'
    ? []
    : [{ name: name as Operation, codec: field.message() as AnyCodec }],
)
const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')
/** Bytes as strings, which are much faster to compare. */
function shownPut(entry: EntryRequest): unknown {
  if (entry.kind !== 'v3' || entry.operation !== 'put') return entry
  const { key, value } = entry.request
  return { ...entry, request: { ...entry.request, key: hexOf(key), value: hexOf(value) } }
}

const KEY_CHANGES: readonly string[] = ['put', 'deleteRange', 'txn']

test('isKeyChange detects exactly the key changes without decoding, also after an id field', () => {
  for (const { name } of operations) {
    const sealed = sealEncoded(name, new Uint8Array(0), RequestHeader.create({ ID: requestId(1n) }))
    const withId = Uint8Array.of(8, 0x81, 0x22, ...sealed)
    const isChange = KEY_CHANGES.includes(name)
    expect([name, isKeyChange(sealed), isKeyChange(withId)]).toEqual([name, isChange, isChange])
  }
  expect([[], [8], [8, 0x80]].map((bytes) => isKeyChange(Uint8Array.from(bytes)))).not.toContain(
    true,
  )
})

describe('the Raft log of etcd 3.4.23', () => {
  test('has key changes exactly where isKeyChange reports them', () => {
    for (const { data } of normal) {
      const opened = openEntry(data)
      expect(isKeyChange(data)).toBe(opened.kind === 'v3' && KEY_CHANGES.includes(opened.operation))
    }
  })

  test('has entries that re-encode to the same bytes', () => {
    for (const data of entries) expect(hexOf(Entry.encode(Entry.decode(data)))).toBe(hexOf(data))
  })

  test('decodes to the requests that were made', () => {
    const told = normal.map((entry) => {
      const opened = openEntry(entry.data)
      if (opened.kind === 'v2') return `v2 ${opened.request.Method}`
      return opened.kind === 'v3' ? opened.operation : opened.kind
    })
    expect(told).toEqual([
      ...['noop', 'v2 PUT', 'v2 PUT', 'v2 QGET', 'put', 'put', 'txn', 'deleteRange', 'compaction'],
      ...['leaseGrant', 'put', 'leaseRevoke', 'alarm', 'authUserAdd', 'authRoleAdd'],
      ...['authRoleGrantPermission', 'authUserGrantRole', 'authUserGet', 'authRoleGet'],
      ...['authEnable', 'authenticate', 'put', 'authenticate', 'authDisable'],
      ...['v2 PUT', 'v2 QGET'],
    ])
  })

  test('has the same envelopes as ours, whose request ids are found without decoding', () => {
    let sealed = 0
    for (const { data } of normal) {
      const opened = openEntry(data)
      if (opened.kind !== 'v3' || opened.header === undefined) continue
      const codec = operations.find((one) => one.name === opened.operation)?.codec
      expect(codec).toBeDefined()
      if (codec === undefined) continue
      expect(hexOf(seal(opened.operation, codec, opened.request, opened.header))).toBe(hexOf(data))
      expect(peekRequestId(data)).toBe(opened.header.ID)
      sealed++
    }
    expect(sealed).toBeGreaterThan(15)
  })

  test('has bare v2 requests, for which peekRequestId returns 0', () => {
    for (const { data } of normal) {
      const opened = openEntry(data)
      if (opened.kind !== 'v2') continue
      expect(peekRequestId(data)).toBe(0n)
      expect(opened.id).toBeGreaterThan(0n)
      expect(opened.request.ID).toBe(opened.id)
      expect(hexOf(V2Request.encode(opened.request))).toBe(hexOf(data))
    }
  })
})

describe('our envelope', () => {
  test('round-trips for every operation', () => {
    fc.assert(
      fc.property(
        fc
          .constantFrom(...operations)
          .chain(({ name, codec }) =>
            fc.tuple(fc.constant({ name, codec }), messageArbitrary(codec)),
          ),
        fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }),
        fc.string({ maxLength: 8 }),
        ([{ name, codec }, request], id, username) => {
          const header = RequestHeader.create({ ID: requestId(id), username, authRevision: 3 })
          const data = sealEncoded(name, codec.encode(request), header)
          expectSame(openEntry(data), { kind: 'v3', id, header, operation: name, request })
          expect(peekRequestId(data)).toBe(id)
          expect(hexOf(data)).toBe(hexOf(InternalRaftRequest.encode({ [name]: request, header })))
        },
      ),
      { numRuns: 100 },
    )
  })

  test("of a put decodes to the client's request, with key and value as views into the entry", () => {
    const header = RequestHeader.create({ ID: requestId(7n), username: 'ann', authRevision: 3 })
    // A put without a key is rejected before it gets here.
    const keySizes = fc.constantFrom(1, 100, 127, 128, 20_000)
    const sizes = fc.oneof(fc.constant(0), keySizes)
    fc.assert(
      fc.property(keySizes, sizes, fc.boolean(), (keyBytes, valueBytes, prevKv) => {
        const [key, value] = [Buffer.alloc(keyBytes, 'k'), Buffer.alloc(valueBytes, 'v')]
        const sent = PutRequest.encode({ key, value, prevKv, lease: leaseId(5n) })
        // The request is a view into a larger buffer.
        const encoded = Buffer.concat([Buffer.alloc(9), sent]).subarray(9)
        const data = sealEncoded('put', encoded, header)
        const sealed = sealedPut(data, encoded, PutRequest.decode(encoded), header)
        const opened = openEntry(data)
        expect(shownPut(sealed)).toEqual(shownPut(opened))
        if (sealed.operation !== 'put') return
        expect(sealed.request.key.buffer).toBe(data.buffer)
        if (valueBytes > 0) expect(sealed.request.value.buffer).toBe(data.buffer)
      }),
    )
  })

  test('is built in place around a large padded operation, at most once', () => {
    const request = { key: Buffer.from('key'), value: Buffer.alloc(40_000, 'v') }
    const sent = PutRequest.encode(request)
    for (const username of ['', 'ann', 'a'.repeat(64), 'ü'.repeat(64), 'a'.repeat(65)]) {
      const header = RequestHeader.create({ ID: requestId(2n ** 64n - 1n), username })
      const encoded = allocatePadded(sent.length)
      encoded.set(sent)
      const copied = sealEncoded('put', sent, header)
      const grown = sealEncoded('put', encoded, header)
      expect(Buffer.compare(grown, copied)).toBe(0)
      expect(grown.buffer === encoded.buffer).toBe(username.length <= 64)
      const put = PutRequest.decode(encoded)
      const sealed = sealedPut(grown, encoded, put, header)
      expect(shownPut(sealed)).toEqual(shownPut(openEntry(grown)))
      // The first envelope is in the Raft log, so a second one must not overwrite it.
      const again = sealEncoded('put', encoded, RequestHeader.create({ ID: requestId(1n) }))
      expect(Buffer.compare(grown, copied)).toBe(0)
      expect(again.buffer).not.toBe(grown.buffer)
      expect(peekRequestId(again)).toBe(1n)
    }
  })

  test('retains no more memory than a large operation and its padding', () => {
    const whole = allocatePadded(40_000)
    const part = whole.subarray(0, 20_000)
    const sealed = sealEncoded('put', part, RequestHeader.create({ ID: requestId(1n) }))
    expect(sealed.buffer).not.toBe(whole.buffer)
    expect(sealed.buffer.byteLength).toBeLessThan(21_000)
    expect(whole.buffer.byteLength).toBeLessThan(41_000)
  })

  test('is not needed to decode an operation by name', () => {
    const request = PutRequest.create({ key: Buffer.from('a') })
    const opened = openOperation('put', PutRequest.encode(request))
    expect(opened).toEqual({ operation: 'put', request: { ...request, key: Uint8Array.of(97) } })
  })

  test('is never confused with a v2 request of any content', () => {
    const methods = fc.constantFrom('GET', 'QGET', 'PUT', 'POST', 'DELETE', 'SYNC')
    fc.assert(
      fc.property(messageArbitrary(V2Request as AnyCodec), methods, (whole, Method) => {
        const request = { ...whole, Method } as unknown as V2Request
        const opened = openEntry(V2Request.encode(request))
        expectSame(opened, { kind: 'v2', id: request.ID, request })
      }),
      { numRuns: 100 },
    )
  })
})

describe('openEntry', () => {
  const hex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'))
  const header = RequestHeader.create({ ID: requestId(9n) })

  test('gives noop for the empty entry of a new leader', () => {
    expect(openEntry(new Uint8Array(0))).toEqual({ kind: 'noop' })
    expect(peekRequestId(new Uint8Array(0))).toBe(0n)
  })

  test('gives unknown for an operation of a newer version', () => {
    const sealed = `${hexOf(InternalRaftRequest.encode({ header }))}e2d804020801`
    expect(openEntry(hex(sealed))).toEqual({ kind: 'unknown', id: 9n, field: 9612 })
  })

  test('takes the id of the envelope, then that of its header', () => {
    const put = PutRequest.create()
    expect(openEntry(InternalRaftRequest.encode({ ID: requestId(4n), header, put }))).toMatchObject(
      {
        id: 4n,
      },
    )
    expect(openEntry(InternalRaftRequest.encode({ header, put }))).toMatchObject({ id: 9n })
    expect(openEntry(InternalRaftRequest.encode({ ID: requestId(4n), put }))).toMatchObject({
      id: 4n,
      header: undefined,
    })
    expect(openEntry(InternalRaftRequest.encode({ put }))).toMatchObject({ id: 0n })
  })

  test('finds a v2 request inside an envelope', () => {
    const v2 = V2Request.create({ ID: requestId(5n), Method: 'PUT', Path: '/1/a' })
    const data = InternalRaftRequest.encode({ ID: requestId(4n), v2, header })
    expect(openEntry(data)).toEqual({ kind: 'v2', id: 5n, request: v2 })
    expect(peekRequestId(data)).toBe(0n)
  })

  test.each([
    ['ID as bytes', '0a0161'],
    ['a numeric header, then a truncated field', 'a0060108'],
    ['an operation that is a number', '2001'],
    ['a numeric v2 request, then a truncated field', '100108'],
  ])('rejects data that is neither an envelope nor a v2 request: %s', (_what, text) => {
    expect(() => openEntry(hex(text))).toThrow(WireError)
  })

  test("peekRequestId reads an id only from the envelope's header", () => {
    expect(peekRequestId(hex('a2060412027573'))).toBe(0n)
    expect(peekRequestId(hex('2202ff'))).toBe(0n)
    expect(peekRequestId(hex('0809'))).toBe(0n)
    expect(peekRequestId(hex('a206040801120061'))).toBe(1n)
  })
})
