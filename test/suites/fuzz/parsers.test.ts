// Goal: no input crashes a parser, hangs it, or makes it allocate out of proportion. Method: seeded mutations of valid
// inputs; FUZZ_CASES sets their number. HTTP/2 connections and bbolt files have their own fuzzers.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { JsonError, JsonTruncated } from '../../../src/api/gateway/json-parser.js'
import { encodeRequestShared } from '../../../src/api/gateway/json-request.js'
import {
  decodeLogFile,
  encodeArchivedEntry,
  encodeLogHeader,
} from '../../../src/backup/wal-archive-format.js'
import { clusterId } from '../../../src/base/ids.js'
import { methodOf, parseCall } from '../../../src/cmd/etcdctl/commands/capture/file-format.js'
import { messageFrom } from '../../../src/cmd/etcdctl/commands/capture/message-json.js'
import { formKind, parseFormBody } from '../../../src/net/http1/request/form-body.js'
import { cleanMuxPath, parseTarget } from '../../../src/net/http1/request/go-path.js'
import { HpackDecoder } from '../../../src/net/http2/hpack/decoder.js'
import { Http2ConnectionError } from '../../../src/net/http2/protocol.js'
import {
  AppendFrameDecoder,
  AppendFrameEncoder,
} from '../../../src/net/peer/frames/append-frames.js'
import { StreamFormatError } from '../../../src/net/peer/frames/frame-decoder.js'
import type { FrameEncoder } from '../../../src/net/peer/frames/frame-encoder.js'
import {
  MessageFrameDecoder,
  MessageFrameEncoder,
} from '../../../src/net/peer/frames/message-frames.js'
import { decodePem } from '../../../src/platform/fs/text-file.js'
import { assertCompletePem } from '../../../src/platform/tls/pem-files.js'
import { parseRevocationLists } from '../../../src/platform/tls/revocation-list.js'
import type { Disk } from '../../../src/ports/disk.js'
import { SnapshotError } from '../../../src/store/snapshot/snapshot-error.js'
import {
  decodeSnapshotFile,
  encodeSnapshotFile,
} from '../../../src/store/snapshot/snapshot-file.js'
import { RecordEncoder } from '../../../src/store/wal/record-encoder.js'
import { RecordReader } from '../../../src/store/wal/record-reader.js'
import { SegmentWindow } from '../../../src/store/wal/segment-window.js'
import { WalError } from '../../../src/store/wal/wal-error.js'
import { InternalRaftRequest } from '../../../src/wire/raft-request.js'
import { Message, Snapshot } from '../../../src/wire/raftpb.js'
import { WireError } from '../../../src/wire/reader.js'
import { TxnRequest, WatchRequest } from '../../../src/wire/rpc.js'
import { Writer } from '../../../src/wire/writer.js'
import { append, entries, id, utf8 } from '../../net/peer/messages.js'
import { type AnyCodec, messageArbitrary } from '../../wire/codecs.js'
import { fuzz, type Parser } from './fuzz.js'

const latin1 = (...texts: string[]) => texts.map((text) => Buffer.from(text, 'latin1'))
const hex = (...texts: string[]) => texts.map((text) => Buffer.from(text, 'hex'))
const ignore = () => undefined

function written(write: (out: Writer) => void): Uint8Array {
  const out = new Writer()
  write(out)
  return out.view()
}

const protobuf = (codec: AnyCodec) => (): Parser => ({
  samples: fc.sample(messageArbitrary(codec), 8).map((message) => codec.encode(message)),
  // The gRPC proxy and request capture encode what they have decoded.
  parse: (input) => codec.encode(codec.decode(input)),
  errors: [WireError],
})

/** Feeds the input in two chunks. */
const inChunks = (create: () => { feed(bytes: Uint8Array): void }) => (input: Buffer) => {
  const parser = create()
  parser.feed(input.subarray(0, input.length >> 1))
  parser.feed(input.subarray(input.length >> 1))
}

const peerStream = (encoder: FrameEncoder) =>
  written((out) => {
    for (const index of [10, 12]) {
      const appended = entries(index + 1, index + 3, 3)
      encoder.message(append({ from: 1, to: 2, index, entries: appended, term: 3, commit: 9 }), out)
      encoder.linkHeartbeat(out)
    }
  })

function readSegment(input: Buffer): void {
  const disk = {
    stat: () => ({ bytes: input.length }),
    readInto: (_path: string, offset: number, target: Uint8Array) => input.copy(target, 0, offset),
  } as unknown as Disk
  const reader = new RecordReader(['segment'], new SegmentWindow(disk, 512))
  while (reader.next() !== undefined);
  reader.end()
}

/** Converts the fields of a line as `etcdctl replay` does, up to the bytes of the request. */
function readCapturedCall(input: Buffer): void {
  const { call, request = {}, lease = '0', atMs, tookMs = 0, revision = 0 } = parseCall(`${input}`)
  const codec = methodOf(call)?.request
  try {
    BigInt(lease)
    if (!Number.isFinite(atMs + tookMs + revision)) throw new RangeError('not a finite number')
  } catch (cause) {
    throw new TypeError('accepted a line that cannot be replayed', { cause })
  }
  codec?.encode(messageFrom(codec, request))
}

const PARSERS: Readonly<Record<string, () => Parser>> = {
  'protobuf transaction': protobuf(TxnRequest as AnyCodec),
  'protobuf watch request': protobuf(WatchRequest as AnyCodec),
  'protobuf Raft log entry': protobuf(InternalRaftRequest as AnyCodec),
  'protobuf Raft message': protobuf(Message as AnyCodec),
  'JSON request': () => ({
    samples: latin1(
      '{"compare":[{"key":"YQ==","target":"MOD","mod_revision":"101"}],"success":[{"requestPut":{"key":"YQ","lease":1001}}]}',
      '{"failure":[{"request_txn":{"success":[{"request_range":{"key":"\\u0059Q==","limit":1.0e1,"keys_only":true}}]}}]}',
      '{"success":[{"request_range":{"limit":1001,"revision":"1001"}}],"unknown":[null,{"a":-1.5}]}',
    ),
    parse: (input) => encodeRequestShared(TxnRequest as AnyCodec, input.toString('latin1')),
    errors: [JsonError, JsonTruncated],
  }),
  'HTTP form': () => ({
    samples: latin1('value=a+b%C3%A4&ttl=10&prevExist=false&dir'),
    parse: (input) => parseFormBody(input),
    errors: [],
  }),
  'HTTP content type': () => ({
    samples: latin1('application/x-www-form-urlencoded; charset="utf-\\8"; a=b'),
    parse: (input) => formKind(input.toString('latin1')),
    errors: [],
  }),
  'HTTP request target': () => ({
    samples: latin1('/v2/keys/a/../b%2Fc/.?wait=true', 'http://user@host:2379/v2/keys//a?b'),
    // Node's parser rejects line breaks before this code runs.
    parse: (input) =>
      cleanMuxPath(parseTarget(input.toString('latin1').replace(/[\r\n]/g, ''))?.path ?? ''),
    errors: [],
  }),
  'HPACK block': () => ({
    // The second sample resizes the table, inserts a field and refers to it.
    samples: hex('828684418cf1e3c2e5f23a6ba0ab90f4ff', '3f61400161026263bebe0001780179'),
    parse: (input) => {
      const decoder = new HpackDecoder({ listBytesMax: 65_536, fieldCountMax: 1000 })
      for (let block = 0; block < 2; block++) decoder.decode(input, 0, input.length)
    },
    errors: [Http2ConnectionError],
  }),
  'peer append stream': () => ({
    samples: [peerStream(new AppendFrameEncoder())],
    parse: inChunks(
      () => new AppendFrameDecoder({ remoteId: id(1), localId: id(2) }, { onFrame: ignore }),
    ),
    errors: [StreamFormatError],
  }),
  'peer message stream': () => ({
    samples: [peerStream(new MessageFrameEncoder())],
    parse: inChunks(() => new MessageFrameDecoder({ onFrame: ignore })),
    errors: [StreamFormatError],
  }),
  'WAL segment': () => ({
    samples: [
      written((out) => {
        const encoder = new RecordEncoder(0)
        encoder.chain(out)
        encoder.metadata(out, utf8('metadata'))
        for (const entry of entries(1, 20)) encoder.entry(out, entry)
      }),
    ],
    parse: readSegment,
    errors: [WalError],
  }),
  'WAL archive file': () => ({
    samples: [
      Buffer.concat([
        encodeLogHeader(clusterId(7n)),
        ...entries(1, 4).map((entry) => encodeArchivedEntry({ entry, timeMs: 1e12 })),
      ]),
    ],
    parse: (input) => decodeLogFile(input, { name: 'archive', cluster: undefined }),
    errors: [Error],
  }),
  'snapshot file': () => ({
    samples: [encodeSnapshotFile(Snapshot.create({ data: utf8('{"Root":{}}') }))],
    parse: decodeSnapshotFile,
    errors: [SnapshotError],
  }),
  'capture file': () => ({
    samples: latin1(
      '{"atMs":1.5,"call":"KV/Range","client":1,"request":{"key":"a\\udc80","limit":1001,"revision":9007199254740991,"sortOrder":"ASCEND"},"tookMs":101,"revision":101}',
      '{"atMs":101,"call":"KV/Txn","client":2,"request":{"compare":[{"target":"MOD","modRevision":101}],"success":[{"requestTxn":{"failure":[{"requestPut":{"value":"9","lease":"-9223372036854775807"}}]}}]},"succeeded":true}',
      '{"atMs":101,"call":"Lease/LeaseGrant","client":3,"request":{"TTL":101},"lease":"7587","status":"Unavailable"}',
      '{"atMs":101,"call":"Watch/Watch","client":4,"stream":1,"request":{"createRequest":{"filters":["NOPUT"]}}}',
    ),
    parse: readCapturedCall,
    errors: [SyntaxError, Error],
  }),
  'PEM file': () => ({
    samples: latin1(
      '\xef\xbb\xbf# a\r\n-----BEGIN CERTIFICATE----- \r\nYWJj \r\n-----END CERTIFICATE-----\t\r\n\r\n',
    ),
    parse: (input) => assertCompletePem('file', decodePem(input)),
    errors: [Error],
  }),
  'certificate revocation list': () => {
    const [der = Buffer.alloc(0)] = hex(
      '301b301402010130003000170030093007020105170230303000030100',
    )
    const pem = `-----BEGIN X509 CRL-----\n${der.toString('base64')}\n-----END X509 CRL-----\n`
    return { samples: [der, Buffer.from(pem)], parse: parseRevocationLists, errors: [Error] }
  },
}

test.each(Object.entries(PARSERS))('%s', (_name, create) => {
  expect(() => fuzz(create())).not.toThrow()
})

test.each([
  ['RangeError', (input: Buffer) => input.readUInt32BE(4)],
  ['allocated', (input: Buffer) => Buffer.alloc(input[0] === 1 ? 0 : 2 ** 27)],
  ['timed out', (input: Buffer) => input[0] === 1 || /^(.*.*)*x$/s.test('y'.repeat(40))],
])('the fuzzer reports a faulty parser: %s', (message, parse) => {
  const timeoutMs = message === 'timed out' ? 50 : undefined
  expect(() => fuzz({ samples: [Buffer.alloc(8, 1)], parse, errors: [Error] }, timeoutMs)).toThrow(
    message,
  )
})
