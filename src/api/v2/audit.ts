/** Writes v2 requests to the audit log: the caller, the operation and the outcome. */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import {
  type Body,
  type ChunkListener,
  type ChunkWriter,
  type IndexHeaders,
  NodeReply,
  type Reply,
  type Requester,
} from '../../net/http1/response/reply.js'
import type { HeaderList } from '../../net/http1/response/send.js'
import type { AuditEntry, AuditSink } from '../../ports/audit.js'
import type { CertificateNames } from './authorization.js'
import { KEYS_PREFIX } from './key-request.js'

/** Keys and other names are truncated to these lengths, in characters. */
const KEY_LENGTH_MAX = 1024
const NAME_LENGTH_MAX = 128
/** Paths that end in the name of a user, role or member. */
const NAMED_RESOURCE = /^(\/v2\/(?:auth\/users|auth\/roles|members))\/(.+)$/

export const AUDIT_BLOCKED = 'etcdserver: audit log cannot be written'

export interface V2AuditOptions extends AuditSink {
  /** The client's own certificate comes first. */
  readonly certificateNames: CertificateNames
}

/** One request in flight. */
class AuditedRequest {
  readonly #sink: V2AuditOptions
  readonly #method: string
  readonly #path: string
  readonly #address: string
  readonly #certificate: string
  readonly #startedMs: number
  #isDone = false
  user = ''

  constructor(sink: V2AuditOptions, method: string, path: string, socket: Duplex) {
    const { remoteAddress = '', remotePort = 0 } = socket as Partial<Socket>
    this.#sink = sink
    this.#method = method
    this.#path = path
    this.#address = `${remoteAddress}:${remotePort}`
    this.#certificate = sink.certificateNames(socket)[0] ?? ''
    this.#startedMs = sink.nowMs()
  }

  /** The status is 0 if the client disconnected before the response. */
  end(status: number, error = '', revision = 0, respond?: () => void): void {
    const entry = this.#isDone ? undefined : this.#entryOf(status, error, revision)
    this.#isDone = true
    if (entry === undefined) respond?.()
    else this.#sink.write(entry, respond)
  }

  /** Undefined if the audit level excludes the request. */
  #entryOf(status: number, error: string, revision: number): AuditEntry | undefined {
    const { level, nowMs } = this.#sink
    const isKey = this.#path.startsWith(KEYS_PREFIX)
    // For keys, 403 also reports errors such as "Not a file".
    const isDenied = status === 401 || (status === 403 && !isKey)
    const isRead = this.#method === 'GET' || this.#method === 'HEAD'
    if (!isDenied && (level === 'denied' || (level === 'write' && isRead))) return undefined
    const [, endpoint = this.#path, name = ''] = NAMED_RESOURCE.exec(this.#path) ?? []
    const key = this.#path.slice(KEYS_PREFIX.length, KEYS_PREFIX.length + KEY_LENGTH_MAX)
    return {
      method: `${this.#method} ${isKey ? KEYS_PREFIX : endpoint.slice(0, NAME_LENGTH_MAX)}`,
      user: this.user.slice(0, NAME_LENGTH_MAX),
      certificate: this.#certificate,
      address: this.#address,
      keys: isKey ? [{ key: key === '' ? '/' : key }] : [],
      about: name === '' ? [] : [name.slice(0, NAME_LENGTH_MAX)],
      outcome: status === 0 ? 'Canceled' : (STATUS_CODES[status] ?? String(status)),
      error,
      revision,
      durationMs: nowMs() - this.#startedMs,
    }
  }
}

/** The message of a v2 error. Its cause may contain values, so it is omitted. */
function messageOf(body: string): string {
  try {
    const { message }: { message?: unknown } = JSON.parse(body)
    return typeof message === 'string' ? message : ''
  } catch {
    return ''
  }
}

/** Wraps a reply and audits its outcome. A watch is audited when it starts. */
class AuditedReply implements Reply {
  readonly #reply: Reply
  readonly #audited: AuditedRequest

  constructor(reply: Reply, audited: AuditedRequest) {
    this.#reply = reply
    this.#audited = audited
  }

  get authorization(): string {
    return this.#reply.authorization
  }

  get socket(): Duplex {
    return this.#reply.socket
  }

  get isGone(): boolean {
    return this.#reply.isGone
  }

  drop(): void {
    this.#audited.end(0)
    this.#reply.drop()
  }

  send(status: number, baseHeaders: HeaderList, more: HeaderList, body: string): void {
    this.#audited.end(status, messageOf(body), 0, () =>
      this.#reply.send(status, baseHeaders, more, body),
    )
  }

  sendWithIndexes(
    status: number,
    baseHeaders: HeaderList,
    indexes: IndexHeaders,
    body: Body,
  ): void {
    this.#audited.end(status, '', indexes.etcdIndex, () =>
      this.#reply.sendWithIndexes(status, baseHeaders, indexes, body),
    )
  }

  beginWatch(baseHeaders: HeaderList, indexes: IndexHeaders, listener: ChunkListener): ChunkWriter {
    this.#audited.end(200, '', indexes.etcdIndex)
    return this.#reply.beginWatch(baseHeaders, indexes, listener)
  }

  beginChunked(
    baseHeaders: HeaderList,
    headers: IndexHeaders | HeaderList,
    listener: ChunkListener,
    status = 200,
  ): ChunkWriter {
    const writer = this.#reply.beginChunked(baseHeaders, headers, listener, status)
    let isLogged = false
    let isWaiting = false
    this.#audited.end(status, '', 'etcdIndex' in headers ? headers.etcdIndex : 0, () => {
      isLogged = true
      if (isWaiting) listener.onDrained()
    })
    isWaiting = true
    // Backpressure holds the response until its line is written.
    return {
      get needsDrain() {
        return !isLogged || writer.needsDrain
      },
      flush: () => writer.flush(),
      write: (text) => writer.write(text),
      end: (text) => writer.end(text),
    }
  }
}

export class V2Audit {
  readonly #sink: V2AuditOptions
  /** Keyed by the object that `Access` passes to `named`. */
  readonly #requests = new WeakMap<object, AuditedRequest>()

  constructor(sink: V2AuditOptions) {
    this.#sink = sink
  }

  get isBlocked(): boolean {
    return this.#sink.isBlocked()
  }

  /** Audits a /v2/keys request. Its response must go through the returned reply. */
  auditKeyRequest(method: string, path: string, reply: Reply): Reply {
    const audited = new AuditedRequest(this.#sink, method, path, reply.socket)
    const wrapped = new AuditedReply(reply, audited)
    this.#requests.set(wrapped, audited)
    return wrapped
  }

  /** Audits any other request. */
  auditRequest(
    { method = '', socket }: IncomingMessage,
    response: ServerResponse,
    path: string,
  ): void {
    const audited = new AuditedRequest(this.#sink, method, path, socket)
    this.#requests.set(response, audited)
    // These handlers send their whole response with one call of `end`.
    const { end } = response
    response.end = (...parts: unknown[]) => {
      audited.end(response.statusCode, '', 0, () => Reflect.apply(end, response, parts))
      return response
    }
    response.once('close', () => audited.end(0))
  }

  /** Records the user name of a request. The response status shows whether it was accepted. */
  named(requester: Requester, user: string): void {
    const key = requester instanceof NodeReply ? requester.response : requester
    const audited = this.#requests.get(key)
    if (audited !== undefined) audited.user = user
  }
}
