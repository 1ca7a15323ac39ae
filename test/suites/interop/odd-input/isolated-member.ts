/**
 * A member in a network namespace of its own that has only loopback, so that no peer URL leads anywhere. It listens on Unix
 * sockets in its directory. All such members therefore have the same URLs and the same id.
 */
import { execFile } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { join, relative } from 'node:path'
import { promisify } from 'node:util'
import * as grpc from '@grpc/grpc-js'
import { METHODS } from '../../../../src/client/methods.js'
import {
  decodeRaw,
  encodeRaw,
  type RawMessage,
  type Schema,
} from '../../../support/odd-input/raw-messages.js'
import { type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import { until, untilReady } from '../support/until.js'

export type Method = keyof typeof METHODS

/** The client's type hides that these are whole codecs. */
export const schemasOf = (method: Method) =>
  METHODS[method] as unknown as Readonly<{ path: string; request: Schema; response: Schema }>

const PEER_URL = 'unix://peer:0'
const CLIENT_URL = 'unix://client:0'
const TIMEOUT_MS = 60_000
const ISOLATED = [
  ...['unshare', '--net', ...(process.getuid?.() === 0 ? [] : ['--map-root-user'])],
  ...['sh', '-c', '/usr/sbin/ip link set lo up && exec "$@"', 'sh'],
]

export interface HttpRequest {
  readonly method: string
  readonly path: string
  readonly body?: string
  readonly headers?: Readonly<Record<string, string>>
}

export class IsolatedMember {
  readonly process: MemberProcess
  /** Sent with every call. */
  token: string | undefined
  #client: grpc.Client | undefined

  constructor(kind: MemberKind, directory: string, flags: readonly string[] = []) {
    this.process = new MemberProcess({
      kind,
      name: 'n',
      directory,
      clientUrl: CLIENT_URL,
      peerUrl: PEER_URL,
      within: ISOLATED,
      constantFlags: flags,
      flags: [],
    })
  }

  /** Relative, because the path of a socket must stay below 108 bytes. */
  socket(name: 'client' | 'peer', from = process.cwd()): string {
    return relative(from, join(this.process.options.directory, `${name}:0`))
  }

  /** Resolves when the member serves clients. */
  async start(flags: readonly string[] = []): Promise<void> {
    this.process.start(flags)
    await untilReady('the member serves', async () => {
      if (!this.process.isRunning) return true
      const { body } = await this.http({ method: 'GET', path: '/version' })
      return /"etcdcluster":"3\.[4-9]/.test(body)
    })
    if (!this.process.isRunning) throw new Error(`no start: ${this.process.log(2000)}`)
    this.#client = new grpc.Client(
      `unix:${this.socket('client')}`,
      grpc.credentials.createInsecure(),
      { 'grpc.use_local_subchannel_pool': 1 },
    )
  }

  async kill(): Promise<void> {
    this.#client?.close()
    this.token = undefined
    await this.process.kill()
  }

  /** The response, or the `code` and `details` of the error. */
  async call(method: Method, message: RawMessage = {}): Promise<RawMessage> {
    const { responses, code, details } = await this.#stream(method, message)
    return code === grpc.status.OK ? (responses[0] ?? {}) : { code, details }
  }

  async #stream(method: Method, message: RawMessage) {
    const { path, request, response } = schemasOf(method)
    const metadata = new grpc.Metadata()
    if (this.token !== undefined) metadata.set('token', this.token)
    const stream = (this.#client as grpc.Client).makeServerStreamRequest(
      path,
      (given: RawMessage) => encodeRaw(request, given),
      (bytes) => decodeRaw(response, bytes),
      message,
      metadata,
      { deadline: Date.now() + TIMEOUT_MS },
    )
    const responses: RawMessage[] = []
    // The status repeats the error.
    stream.on('data', (one) => responses.push(one)).on('error', () => undefined)
    const ended = new Promise((resolve) => stream.once('end', resolve))
    const { code, details } = await new Promise<grpc.StatusObject>((resolve) =>
      stream.once('status', resolve),
    )
    if (code === grpc.status.OK) await ended
    return { responses, code, details }
  }

  /** The body has one character per byte, in both directions. */
  http(
    { method, path, body = '', headers: given }: HttpRequest,
    port: 'client' | 'peer' = 'client',
  ): Promise<{ status: number; body: string }> {
    const headers = { ...given, 'content-length': body.length }
    const signal = AbortSignal.timeout(TIMEOUT_MS)
    const options = { socketPath: this.socket(port), method, path, headers, signal, agent: false }
    return new Promise((resolve, reject) => {
      const sent = request(options, (response) => {
        const status = response.statusCode ?? 0
        const chunks = response.setEncoding('latin1').toArray()
        chunks.then((all) => resolve({ status, body: all.join('') }), reject)
      })
      sent.on('error', reject).end(Buffer.from(body, 'latin1'))
    })
  }

  /** Replaces the member with one that our `etcdutl` has restored from its snapshot. */
  async restore(): Promise<void> {
    const { responses } = await this.#stream('snapshot', {})
    const file = join(this.process.options.directory, 'saved.db')
    writeFileSync(file, responses.map(({ blob }) => blob).join(''), 'latin1')
    await this.kill()
    rmSync(this.process.dataDir, { recursive: true })
    await promisify(execFile)(process.execPath, [
      ...[join(ROOT, 'bin/etcdutl'), 'snapshot', 'restore', file, '--name=n', '--bump-revision=0'],
      ...[`--data-dir=${this.process.dataDir}`, `--initial-cluster=n=${PEER_URL}`],
      `--initial-advertise-peer-urls=${PEER_URL}`,
    ])
    await this.start()
  }

  /** The members that a member without a quorum knows, or `exited`. */
  knownMembers(count: number): Promise<string> {
    return until(
      'the member knows its cluster, or exits',
      async () => {
        if (!this.process.isRunning) return 'exited'
        const { body } = await this.http({ method: 'GET', path: '/members' }, 'peer')
        return JSON.parse(body).length >= count && body
      },
      TIMEOUT_MS,
    )
  }
}
