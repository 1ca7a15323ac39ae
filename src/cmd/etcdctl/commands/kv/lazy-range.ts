/**
 * A Range call whose key-value pairs are decoded while they are printed. Keeping all of them as
 * objects takes a third of the time of a large `get`, and several times the response's memory.
 */
import { CommandFailure } from '../../../../cli/command-failure.js'
import { METHODS } from '../../../../client/methods.js'
import type { CalledMethod } from '../../../../net/grpc/client-channel.js'
import { define } from '../../../../wire/codec.js'
import { KeyValue } from '../../../../wire/mvccpb.js'
import { Reader, WireError } from '../../../../wire/reader.js'
import { type RangeRequest, RangeResponse } from '../../../../wire/rpc.js'

/** A RangeResponse whose pairs need not be an array. */
export interface LazyRange extends Omit<RangeResponse, 'kvs'> {
  readonly kvs: Iterable<KeyValue>
}

/** The tag of `RangeResponse.kvs`. */
const KVS_TAG = (2 << 3) | 2
const { kvs: _, ...otherFields } = RangeResponse.fields
/** Skips the pairs, as an unknown field. */
const WithoutPairs = define(RangeResponse.name, otherFields)

function* pairsOf(encoded: Uint8Array): Generator<KeyValue> {
  const reader = new Reader(encoded)
  const end = encoded.length
  try {
    while (reader.position < end) {
      const tag = reader.tag()
      if (tag === KVS_TAG) yield KeyValue.read(reader, reader.length(end) + reader.position)
      else reader.skip(tag, end)
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    throw new CommandFailure(`the server sent an invalid key-value pair: ${error.message}`)
  }
}

export const lazyRangeMethod: CalledMethod<RangeRequest, LazyRange> = {
  ...METHODS.range,
  response: {
    decode: (encoded) => ({
      ...(WithoutPairs.decode(encoded) as Omit<RangeResponse, 'kvs'>),
      kvs: { [Symbol.iterator]: () => pairsOf(encoded) },
    }),
  },
}
