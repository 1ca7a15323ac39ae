import type { Codec, Encodable } from './codec.js'
import { Reader, WireError } from './reader.js'
import { TxnRequest } from './rpc.js'

/**
 * Maximum nesting depth of a client's transaction. The code that processes transactions is
 * recursive, so this protects the stack. etcd's limit is `--max-txn-ops` (default 128), of which
 * each level uses one.
 */
export const TXN_NESTING_MAX = 1_000
/** Minimum size of a nesting level: two tags and two lengths. */
const LEVEL_BYTES_MIN = 4

const SUCCESS_TAG = 0x12
const FAILURE_TAG = 0x1a
const REQUEST_TXN_TAG = 0x22

/**
 * Sentinel for a transaction that nests too deeply. It is rejected as having too many operations.
 */
export const TOO_DEEP_TXN: TxnRequest = TxnRequest.create()

/** TxnRequest as clients send it: never deeper than TXN_NESTING_MAX. */
export const ClientTxnRequest: Codec<TxnRequest, Encodable<typeof TxnRequest>> = {
  name: TxnRequest.name,
  fields: TxnRequest.fields,
  create: (init) => TxnRequest.create(init),
  write: (message, writer) => TxnRequest.write(message, writer),
  encode: (message) => TxnRequest.encode(message),
  decode: (input) => ClientTxnRequest.read(new Reader(input), input.length),
  read: (reader, end) => {
    if (end - reader.position > TXN_NESTING_MAX * LEVEL_BYTES_MIN && isTooDeep(reader, end)) {
      reader.position = end
      return TOO_DEEP_TXN
    }
    return TxnRequest.read(reader, end)
  },
}

type Span = Readonly<{ start: number; end: number; depth: number }>

/** Walks the nested transactions iteratively. Cost: one step per operation. */
function isTooDeep(from: Reader, end: number): boolean {
  const reader = new Reader(from.bytesIn)
  const pending: Span[] = [{ start: from.position, end, depth: 1 }]
  for (;;) {
    const span = pending.pop()
    if (span === undefined) return false
    if (span.depth > TXN_NESTING_MAX) return true
    try {
      collectNested(reader, span, pending)
    } catch (error) {
      // Invalid bytes cause the same error when the request is decoded, and are rejected then.
      if (!(error instanceof WireError)) throw error
    }
  }
}

function collectNested(reader: Reader, { start, end, depth }: Span, pending: Span[]): void {
  reader.position = start
  while (reader.position < end) {
    const tag = reader.tag()
    if (tag !== SUCCESS_TAG && tag !== FAILURE_TAG) {
      reader.skip(tag, end)
      continue
    }
    const operationEnd = reader.length(end) + reader.position
    while (reader.position < operationEnd) {
      const kind = reader.tag()
      if (kind !== REQUEST_TXN_TAG) {
        reader.skip(kind, operationEnd)
        continue
      }
      const nestedEnd = reader.length(operationEnd) + reader.position
      pending.push({ start: reader.position, end: nestedEnd, depth: depth + 1 })
      reader.position = nestedEnd
    }
  }
}
