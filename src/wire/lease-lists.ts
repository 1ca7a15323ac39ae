/** Encodes the repeated fields of lease responses item by item, without an object per item. */
import { bytesFromLatin1 } from '../base/bytes/latin1.js'
import type { LeaseId } from '../base/ids.js'
import { type Encodable, preEncoded } from './codec.js'
import { LeaseLeasesResponse, LeaseStatus, LeaseTimeToLiveResponse } from './rpc.js'
import { Writer } from './writer.js'

const LENGTH_DELIMITED = 2
const KEYS_TAG = 5 * 8 + LENGTH_DELIMITED

function varintBytes(value: number): number {
  let bytes = 1
  for (let rest = value >>> 7; rest > 0; rest >>>= 7) bytes++
  return bytes
}

/** A latin1 key as an item of `LeaseTimeToLiveResponse.keys`. */
export const ATTACHED_KEY = {
  bytesOf: (key: string): number => 1 + varintBytes(key.length) + key.length,
  write(key: string, writer: Writer): void {
    writer.uint32(KEYS_TAG)
    writer.bytes(bytesFromLatin1(key))
  },
}

const scratch = new Writer(32)

/** A lease as an item of `LeaseLeasesResponse.leases`. */
export const LISTED_LEASE = {
  bytesOf(ID: LeaseId): number {
    scratch.position = 0
    LISTED_LEASE.write(ID, scratch)
    return scratch.position
  },
  write(ID: LeaseId, writer: Writer): void {
    LeaseLeasesResponse.write({ leases: [LeaseStatus.create({ ID })] }, writer)
  },
}

/** A whole response with these latin1 keys, for use as a nested message. */
export function timeToLiveWithKeys(
  fields: Omit<Encodable<typeof LeaseTimeToLiveResponse>, 'keys'>,
  keys: readonly string[],
): LeaseTimeToLiveResponse {
  const writer = new Writer()
  LeaseTimeToLiveResponse.write(fields, writer)
  writer.reserve(keys.reduce((sum, key) => sum + ATTACHED_KEY.bytesOf(key), 0))
  for (const key of keys) ATTACHED_KEY.write(key, writer)
  return preEncoded(writer.view())
}
