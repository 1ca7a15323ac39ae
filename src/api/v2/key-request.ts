/** Parses a request to /v2/keys into a v2 operation. */
import { createV2Error, type V2Error, type V2ErrorCode } from '../../base/v2/errors.js'
import { KEYS_NAMESPACE } from '../../base/v2/paths.js'
import { type Form, parseGoBool, parseGoUint64 } from '../../net/http1/request/go-form.js'
import type { V2Operation } from '../../wire/v2-request.js'

export const KEYS_PREFIX = '/v2/keys'

/** A v2 operation without its id, which is assigned when it is proposed. */
export type KeyOperation = V2Operation

type ParsedKeyRequest =
  | {
      readonly kind: 'operation'
      readonly operation: KeyOperation
      /** Omit the nodes from the response to a successful write. */
      readonly noValueOnSuccess: boolean
    }
  | { readonly kind: 'error'; readonly error: V2Error }

/** A request rejected before it reached the v2 store; its error has index 0. */
class InvalidRequest extends Error {
  readonly error: V2Error

  constructor(code: V2ErrorCode, cause: string) {
    super(cause)
    this.error = createV2Error(code, cause, 0)
  }
}

const BAD_TTL = 202
const BAD_INDEX = 203
const BAD_FIELD = 209
const BAD_FORM = 210

function boolOf(form: Form, name: string): boolean {
  const text = form.get(name)
  if (text === undefined) return false
  const value = parseGoBool(text)
  if (value === undefined) throw new InvalidRequest(BAD_FIELD, `invalid value for "${name}"`)
  return value
}

/** An optional boolean. etcd's error text does not quote the names of these parameters. */
function maybeBoolOf(form: Form, name: string): boolean | undefined {
  const text = form.get(name)
  if (text === undefined) return undefined
  const value = parseGoBool(text)
  if (value === undefined) throw new InvalidRequest(BAD_FIELD, `invalid value for ${name}`)
  return value
}

/** An index, clamped to 2^53 - 1. No store reaches that, so clamping changes no comparison. */
function indexOf(form: Form, name: string): number {
  const text = form.get(name)
  if (text === undefined) return 0
  const value = parseGoUint64(text)
  if (value === undefined) throw new InvalidRequest(BAD_INDEX, `invalid value for "${name}"`)
  return value > BigInt(Number.MAX_SAFE_INTEGER) ? Number.MAX_SAFE_INTEGER : Number(value)
}

const NANOS_PER_SECOND = 1_000_000_000n
const NANOS_PER_MILLI = 1_000_000n

/**
 * The time `seconds` from now in Unix nanoseconds, wrapping at 64 bits as in Go. The clock has only
 * milliseconds; see `DistinctExpiries`.
 */
function expirationAfter(seconds: bigint, nowMs: number): bigint {
  const duration = BigInt.asIntN(64, seconds * NANOS_PER_SECOND)
  return BigInt.asIntN(64, BigInt(Math.floor(nowMs)) * NANOS_PER_MILLI + duration)
}

function expirationOf(form: Form, nowMs: () => number): bigint | undefined {
  const text = form.get('ttl') ?? ''
  if (text === '') return undefined
  const seconds = parseGoUint64(text)
  if (seconds === undefined) throw new InvalidRequest(BAD_TTL, 'invalid value for "ttl"')
  return expirationAfter(seconds, nowMs())
}

/** The operation for the common request, which has no parameter other than `value`. */
const plainOperation = (method: string, path: string, value: string): KeyOperation => ({
  Method: method,
  Path: storePath(path),
  Val: value,
  Dir: false,
  PrevValue: '',
  PrevIndex: 0,
  PrevExist: undefined,
  Expiration: 0n,
  Wait: false,
  Since: 0,
  Recursive: false,
  Sorted: false,
  Quorum: false,
  Time: 0n,
  Stream: false,
  Refresh: undefined,
})

function parse(options: KeyRequestParts): ParsedKeyRequest {
  const { form, method } = options
  if (options.formProblem !== undefined) throw new InvalidRequest(BAD_FORM, options.formProblem)
  const prevIndex = indexOf(form, 'prevIndex')
  const since = indexOf(form, 'waitIndex')
  const recursive = boolOf(form, 'recursive')
  const sorted = boolOf(form, 'sorted')
  const wait = boolOf(form, 'wait')
  const dir = boolOf(form, 'dir')
  const quorum = boolOf(form, 'quorum')
  const stream = boolOf(form, 'stream')
  if (wait && method !== 'GET') {
    throw new InvalidRequest(BAD_FIELD, '"wait" can only be used with GET requests')
  }
  const prevValue = form.get('prevValue')
  if (prevValue === '') throw new InvalidRequest(201, '"prevValue" cannot be empty')
  const noValueOnSuccess = boolOf(form, 'noValueOnSuccess')
  const expiration = expirationOf(form, options.nowMs)
  const prevExist = maybeBoolOf(form, 'prevExist')
  const refresh = maybeBoolOf(form, 'refresh')
  const value = form.get('value') ?? ''
  if (refresh === true && value !== '')
    throw new InvalidRequest(211, 'A value was provided on a refresh')
  if (refresh === true && expiration === undefined)
    throw new InvalidRequest(212, 'No TTL value set')
  const operation: KeyOperation = {
    Method: method,
    Path: storePath(options.path),
    Val: value,
    Dir: dir,
    PrevValue: prevValue ?? '',
    PrevIndex: prevIndex,
    PrevExist: prevExist,
    Expiration: expiration ?? 0n,
    Wait: wait,
    Since: since,
    Recursive: recursive,
    Sorted: sorted,
    Quorum: quorum,
    Time: 0n,
    Stream: stream,
    Refresh: refresh,
  }
  return { kind: 'operation', operation, noValueOnSuccess }
}

/** `/v2/keys/a/` → `/1/a`. The path is already clean, apart from a trailing slash. */
export function storePath(path: string): string {
  const key = path.slice(KEYS_PREFIX.length)
  return KEYS_NAMESPACE + (key.endsWith('/') ? key.slice(0, -1) : key)
}

interface KeyRequestParts {
  readonly method: string
  /** Clean and decoded; begins with the prefix. */
  readonly path: string
  readonly form: Form
  /** The error text if the form is malformed. */
  readonly formProblem: string | undefined
  /** Wall clock in Unix milliseconds. Called only if the request has a TTL. */
  readonly nowMs: () => number
}

/** Validates the parameters in etcd's order and returns the first error. */
export function parseKeyRequest(parts: KeyRequestParts): ParsedKeyRequest {
  const { method, path, form, formProblem } = parts
  const value = form.get('value')
  if (formProblem === undefined && form.size === (value === undefined ? 0 : 1)) {
    const operation = plainOperation(method, path, value ?? '')
    return { kind: 'operation', operation, noValueOnSuccess: false }
  }
  try {
    return parse(parts)
  } catch (thrown) {
    if (thrown instanceof InvalidRequest) return { kind: 'error', error: thrown.error }
    throw thrown
  }
}
