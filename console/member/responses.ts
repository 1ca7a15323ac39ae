/** Parses the member's responses and classifies its errors. */

/**
 * The header for the console's credentials. `Authorization` is left to a reverse proxy, which may
 * require its own password. This header is always sent, so that the member knows that
 * `Authorization` is not meant for it.
 */
export const CREDENTIALS_HEADER = 'Etcd-Authorization'

export class CallFailure extends Error {
  override readonly name = 'CallFailure'
  /**
   * `unreachable`: no response; `sign-in`: authentication is required; `denied`: permission denied;
   * `late`: the request timed out, there is no leader, or the member's disk is full.
   */
  readonly kind: 'unreachable' | 'sign-in' | 'denied' | 'late' | 'refused'

  constructor(kind: CallFailure['kind'], message: string) {
    super(message)
    this.kind = kind
  }
}

const PERMISSION_DENIED = 7
const UNAUTHENTICATED = 16
/** etcd uses other status codes for a missing or outdated token. */
const NEEDS_SIGN_IN = /user name is empty|revision of auth store is old|invalid auth token/
/** The last message that a stopping member sends to its watchers. */
const IS_STOPPING = /^etcdserver: server stopped/
const IS_OUTAGE =
  /^etcdserver: (?:request timed out|no leader|leader changed|the disk of this member is full)/

interface ErrorBody {
  readonly code?: number
  readonly message?: string
  readonly error?: string | Readonly<{ grpc_code?: number; message?: string }>
}

export function failureOf(status: number, body: string): CallFailure {
  let parsed: ErrorBody = {}
  try {
    parsed = JSON.parse(body) as ErrorBody
  } catch {
    // A proxy or a stopping member responds with plain text.
    if (status === 502 || status === 503 || status === 504) {
      return new CallFailure('unreachable', `The member is not responding (HTTP ${status}).`)
    }
  }
  const inner = typeof parsed.error === 'object' ? parsed.error : undefined
  const code = parsed.code ?? inner?.grpc_code
  const message =
    parsed.message ?? inner?.message ?? (body.trim().slice(0, 300) || `HTTP ${status}`)
  return failureOfText(message, code)
}

/** Classifies an etcd error message. */
export function failureOfText(text: string, code?: number): CallFailure {
  const message = text.replace(/^rpc error: code = \w+ desc = /, '')
  if (code === UNAUTHENTICATED || NEEDS_SIGN_IN.test(message)) {
    return new CallFailure('sign-in', message)
  }
  if (IS_STOPPING.test(message)) return new CallFailure('unreachable', message)
  if (IS_OUTAGE.test(message)) return new CallFailure('late', message)
  const isDenied = code === PERMISSION_DENIED || message.endsWith('permission denied')
  return new CallFailure(isDenied ? 'denied' : 'refused', message)
}

/** Parses a successful response. A proxy may have substituted a page of its own. */
export function parseResponse<Result>(text: string): Result {
  try {
    return JSON.parse(text) as Result
  } catch {
    throw new CallFailure('refused', `The response is not from etcd: ${text.trim().slice(0, 300)}`)
  }
}

/** Parses one line of a stream: `{"result":…}`, or the error that ended the stream. */
export function parseStreamLine<Result>(line: string): Result {
  const { result } = parseResponse<{ result?: Result }>(line)
  if (result === undefined) throw failureOf(200, line)
  return result
}
