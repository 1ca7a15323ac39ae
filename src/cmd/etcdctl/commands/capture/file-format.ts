/** The capture file format: a JSON header line, then one JSON line per call. */

import { isBytes } from '../../../../base/any-realm.js'
import { GRPC_CODES } from '../../../../base/net/grpc-codes.js'
import { METHODS } from '../../../../client/methods.js'
import type { CapturedCall } from '../../../../wire/capturepb.js'
import type { Codec } from '../../../../wire/codec.js'
import type { KeyAnonymizer } from './key-anonymizer.js'
import { invalidField, isId, type PlainMessage, plainOf } from './message-json.js'

/** The first line. */
export interface CaptureHeader {
  readonly format: 'etcd-capture-1'
  /** RFC 3339. */
  readonly startedAt: string
  readonly clusterId: string
  readonly endpoints: readonly string[]
  readonly keys: 'hashed' | 'plain'
}

export interface CapturedLine {
  readonly atMs: number
  /** `KV/Put` */
  readonly call: string
  readonly client: number
  readonly stream?: number
  readonly ended?: boolean
  /** Omitted if the request may contain secrets. */
  readonly request?: PlainMessage
  readonly requestBytes?: number
  readonly tookMs?: number
  /** Name of a gRPC status; absent = OK. */
  readonly status?: string
  readonly revision?: number
  readonly succeeded?: boolean
  readonly lease?: string
}

/** `/etcdserverpb.KV/Put` is `KV/Put`. */
const shortName = (path: string): string => path.replace(/^\/\w+\./, '')

type Called = (typeof METHODS)[keyof typeof METHODS]
const methodsByName: ReadonlyMap<string, Called> = new Map(
  Object.values(METHODS).map((method) => [shortName(method.path), method]),
)

/** The method with the codec of its requests. */
export function methodOf(
  call: string,
): (Called & { readonly request: Codec<unknown, unknown> }) | undefined {
  return methodsByName.get(call) as ReturnType<typeof methodOf>
}

const isObject = (value: unknown): boolean => typeof value === 'object' && value !== null

/** The fields that a replay computes with. */
const CHECKED_FIELDS = [
  ['atMs', 'a number', Number.isFinite],
  ['tookMs', 'a number', Number.isFinite],
  ['client', 'a whole number', Number.isSafeInteger],
  ['revision', 'a whole number', Number.isSafeInteger],
  ['lease', 'a whole number in a string', isId],
  ['request', 'an object', isObject],
] as const

/** Parses a line after the header. Throws a SyntaxError if it is not JSON, or else an Error. */
export function parseCall(text: string): CapturedLine {
  const line = JSON.parse(text) as Partial<CapturedLine> | null
  if (typeof line?.call !== 'string' || typeof line.atMs !== 'number') {
    throw new Error('not a captured call: the line needs the fields "call" and "atMs"')
  }
  for (const [name, expected, isValid] of CHECKED_FIELDS) {
    const value = line[name]
    if (value !== undefined && !isValid(value)) throw invalidField(name, expected, value)
  }
  return line as CapturedLine
}

const KEYS = new Set(['key', 'name'])

/** A copy of the message with every key anonymized, at any depth. */
function anonymized(
  codec: Codec<unknown, unknown>,
  message: unknown,
  cover: KeyAnonymizer,
): unknown {
  const values = message as Readonly<Record<string, unknown>>
  const change = (name: string, value: unknown): unknown => {
    const table = codec.fields[name]?.message?.()
    if (Array.isArray(value)) return value.map((one) => change(name, one))
    if (table !== undefined && value !== undefined) return anonymized(table, value, cover)
    if (!isBytes(value)) return value
    if (name === 'rangeEnd') return cover.anonymizeEnd(value)
    return KEYS.has(name) ? cover.anonymize(value) : value
  }
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, change(name, value)]),
  )
}

function requestOf(call: CapturedCall, cover: KeyAnonymizer | undefined): PlainMessage | undefined {
  const codec = methodOf(shortName(call.method))?.request
  if (codec === undefined || call.ended) return undefined
  // An empty request with a nonzero size was withheld by the server.
  if (call.request.length === 0 && call.requestBytes > 0) return undefined
  const message = codec.decode(call.request)
  return plainOf(codec, cover === undefined ? message : anonymized(codec, message, cover))
}

/** Converts a captured call to its line in the file. */
export function lineOf(call: CapturedCall, cover: KeyAnonymizer | undefined): CapturedLine {
  const request = requestOf(call, cover)
  const { stream, requestBytes, tookMicros, revision } = call
  return {
    atMs: call.atMicros / 1000,
    call: shortName(call.method),
    client: call.client,
    ...(stream === 0 ? {} : { stream }),
    ...(call.ended ? { ended: true } : {}),
    ...(request === undefined ? {} : { request }),
    ...(requestBytes === 0 ? {} : { requestBytes }),
    ...(tookMicros === 0 ? {} : { tookMs: tookMicros / 1000 }),
    ...(call.status === 0 ? {} : { status: GRPC_CODES[call.status] ?? 'Unknown' }),
    ...(revision === 0 ? {} : { revision }),
    ...(call.succeeded ? { succeeded: true } : {}),
    ...(call.lease === 0n ? {} : { lease: String(call.lease) }),
  }
}
