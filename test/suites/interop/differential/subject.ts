/** A new member that runs the steps of a script and returns comparable results. */
import { createHash } from 'node:crypto'
import { rmSync } from 'node:fs'
import * as grpc from '@grpc/grpc-js'
import * as protoLoader from '@grpc/proto-loader'
import { temporaryDirectory } from '../support/cluster.js'
import { freePlace, type Place, serves } from '../support/lone-members.js'
import { type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import type { Step } from './steps.js'
import { WatchRecorder } from './watch-recorder.js'

const definition = protoLoader.loadSync('etcd/api/etcdserverpb/rpc.proto', {
  includeDirs: [`${ROOT}proto`],
  keepCase: true,
  longs: String,
  enums: String,
})

const BYTES_FIELDS = new Set(['key', 'range_end', 'value'])
/** These depend on the member's ports and on the number of elections. */
const IGNORED_FIELDS = new Set(['cluster_id', 'member_id', 'raft_term'])
const TXN_OPS_MAX = 128
const CALL_TIMEOUT_MS = 60_000

// biome-ignore lint/suspicious/noExplicitAny: messages are decoded from schemas at run time.
type Message = any

/** Maps the leaves of a message with `leaf`, which returns undefined for a branch. */
function mapped(
  value: Message,
  leaf: (value: Message, field: string) => unknown,
  field = '',
): Message {
  const replaced = leaf(value, field)
  if (replaced !== undefined) return replaced
  if (Array.isArray(value)) return value.map((item) => mapped(item, leaf, field))
  if (typeof value !== 'object') return value
  const entries = Object.entries(value).filter(([name]) => !IGNORED_FIELDS.has(name))
  return Object.fromEntries(entries.map(([name, item]) => [name, mapped(item, leaf, name)]))
}

const readable = (message: Message): Message =>
  mapped(message, (value) => {
    if (!Buffer.isBuffer(value)) return undefined
    return value.length <= 16
      ? value.toString('latin1')
      : `${value.length} bytes, ${createHash('md5').update(value).digest('hex')}`
  })

/** Removes what etcd does not define: the remaining TTL, the order of sets, and the chunks of a RangeStream. */
function canonical(call: string, responses: Message[]): Message {
  const [first] = responses
  if (call === 'Lease/LeaseTimeToLive')
    return { ...first, TTL: Math.sign(first.TTL), keys: first.keys?.sort() }
  if (call === 'Lease/LeaseLeases')
    return { ...first, leases: first.leases?.map(({ ID }: Message) => ID).sort() }
  if (call !== 'KV/RangeStream') return first
  const chunks = responses.map((response) => response.range_response ?? {})
  return { ...Object.assign({}, ...chunks), kvs: chunks.flatMap(({ kvs = [] }) => kvs) }
}

const SORTED_FIELDS: Readonly<Record<string, string>> = {
  VERSION: 'version',
  CREATE: 'create_revision',
  MOD: 'mod_revision',
  VALUE: 'value',
}

/** Removes two known differences from the results of ranges, including those in transactions. */
function normalizeRanges(request: Message, response: Message): void {
  const { kvs = [], responses = [] } = response
  // With `keys_only`, etcd 3.7 omits the lease, unlike earlier versions and this server.
  if (request.keys_only) for (const kv of kvs) delete kv.lease
  const sorted = SORTED_FIELDS[request.sort_target]
  if (sorted !== undefined) {
    // etcd's sort is not stable, so the order of ties is undefined, and so is which of them a limit cuts off.
    response.order = kvs.map((kv: Message) => kv[sorted])
    response.kvs = response.more ? [] : kvs.map((kv: Message) => JSON.stringify(kv)).sort()
  }
  for (const [index, result] of responses.entries()) {
    const { request_range, request_txn } =
      request[response.succeeded ? 'success' : 'failure'][index]
    const nested = request_range ?? request_txn
    if (nested) normalizeRanges(nested, result.response_range ?? result.response_txn)
  }
}

export class Subject {
  readonly #member: MemberProcess
  readonly #place: Place
  #client!: grpc.Client
  #watches!: WatchRecorder
  #revision = 1

  private constructor(kind: MemberKind, place: Place, flags: readonly string[]) {
    const timing = ['--heartbeat-interval', '20', '--election-timeout', '200']
    this.#place = place
    this.#member = new MemberProcess({
      kind,
      name: 'n',
      directory: temporaryDirectory(`differential-${kind}`),
      ...place,
      flags: ['--initial-cluster', `n=${place.peerUrl}`, ...timing, ...flags],
    })
  }

  /** Call `start` next, and `close` in any case. */
  static async create(kind: MemberKind, flags: readonly string[] = []): Promise<Subject> {
    return new Subject(kind, await freePlace(), flags)
  }

  async start(): Promise<void> {
    this.#member.start()
    await serves(this.#place)
    const address = new URL(this.#place.clientUrl).host
    this.#client = new grpc.Client(address, grpc.credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_receive_message_length': -1,
    })
    this.#watches = new WatchRecorder(this.#open('Watch/Watch'))
    // etcd responds to progress requests only on a stream that has a watch.
    await this.#watches.create({ key: Buffer.from('unused') })
  }

  async close(): Promise<void> {
    this.#client?.close()
    await this.#member.kill()
    rmSync(this.#member.options.directory, { recursive: true, force: true })
  }

  /** Runs a step. The result includes the watch events so far if the step could otherwise race with them. */
  async run(step: Step): Promise<unknown> {
    if ('load' in step) return this.#load(step.load, step.count, step.valueBytes)
    if ('call' in step && step.call !== 'KV/Compact') return this.#call(step.call, step.request)
    const events = await this.events()
    if ('call' in step) return { events, result: await this.#call(step.call, step.request) }
    if ('watch' in step) await this.#watches.create(this.#encodable(step.watch))
    else if ('cancelWatch' in step) this.#watches.cancel(step.cancelWatch)
    else {
      await (step.restart === 'SIGKILL' ? this.#member.kill() : this.#stop())
      this.#client.close()
      await this.start()
    }
    return { events, result: await this.events() }
  }

  /** What each watch has received since the last call, up to the current revision. */
  async events(): Promise<unknown> {
    return readable(await this.#watches.drain(this.#revision))
  }

  #stop() {
    this.#watches.close()
    return this.#member.stop()
  }

  async #load(prefix: string, count: number, fill: number): Promise<unknown> {
    const results = []
    for (let first = 0; first < count; first += TXN_OPS_MAX) {
      const success = Array.from({ length: Math.min(TXN_OPS_MAX, count - first) }, (_, index) => ({
        request_put: { key: prefix + String(first + index).padStart(4, '0'), value: { fill } },
      }))
      results.push(await this.#call('KV/Txn', { success }))
    }
    return results
  }

  #encodable(request: object): Message {
    return mapped(request, (value, field) => {
      if (value.back !== undefined) return Math.max(1, this.#revision - value.back)
      if (typeof value.fill === 'number') return Buffer.alloc(value.fill, `${this.#revision},`)
      return BYTES_FIELDS.has(field) ? Buffer.from(value, 'latin1') : undefined
    })
  }

  /** On the wire, every kind of call is a bidirectional stream. */
  #open(call: string, options: grpc.CallOptions = {}) {
    const [service, name = ''] = call.split('/')
    const method = (definition[`etcdserverpb.${service}`] as grpc.ServiceDefinition)[name]
    if (method === undefined) throw new Error(`no method ${call}`)
    const { path, requestSerialize, responseDeserialize } = method
    return this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, options)
  }

  async #call(call: string, request: object): Promise<unknown> {
    const stream = this.#open(call, { deadline: Date.now() + CALL_TIMEOUT_MS })
    const responses: Message[] = []
    stream.on('data', (response) => responses.push(response))
    stream.end(this.#encodable(request))
    const event = <T>(name: string) => new Promise<T>((resolve) => stream.once(name, resolve))
    // The status repeats the error.
    stream.on('error', () => undefined)
    const ended = event('end')
    const { code, details } = await event<grpc.StatusObject>('status')
    if (code !== grpc.status.OK) return { code, details }
    await ended
    const response = canonical(call, responses.map(readable))
    if (call.startsWith('KV/')) normalizeRanges(request, response)
    this.#revision = Math.max(this.#revision, Number(response?.header?.revision ?? 0))
    return response
  }
}
