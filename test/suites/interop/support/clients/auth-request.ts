import { Writable } from 'node:stream'
import * as grpc from '@grpc/grpc-js'
import * as protoLoader from '@grpc/proto-loader'
import { ROOT } from '../member-process.js'

const FILES = ['api/etcdserverpb/rpc', 'server/v3lockpb/v3lock', 'server/v3electionpb/v3election']
const definition = protoLoader.loadSync(
  FILES.map((file) => `etcd/${file}.proto`),
  {
    includeDirs: [`${ROOT}proto`],
    keepCase: true,
    longs: String,
    enums: String,
    bytes: Buffer,
    defaults: true,
  },
)

const PACKAGES: Readonly<Record<string, string>> = { Lock: 'v3lockpb', Election: 'v3electionpb' }
/** Fields that may differ between two equivalent responses. */
const MASKED = new Set(
  ['cluster_id', 'member_id', 'raft_term', 'raft_index', 'raftTerm', 'raftIndex', 'token', 'hash']
    .concat(['raftAppliedIndex', 'dbSize', 'dbSizeInUse', 'leader', 'blob', 'remaining_bytes'])
    .concat(['hash_revision', 'peerURLs', 'clientURLs', 'name', 'memberID']),
)
const HOLDERS = new Set(['members', 'member'])

/** A comparable response: bytes as latin1, masked fields as their type, and no member ids. */
function comparable(value: unknown, key = ''): unknown {
  if (Buffer.isBuffer(value)) return MASKED.has(key) ? 'bytes' : value.toString('latin1')
  if (Array.isArray(value)) return value.map((item) => comparable(item, key))
  if (MASKED.has(key)) return typeof value
  // The TTL counts down while the table runs.
  if (key === 'TTL' && Number(value) > 300) return 'long'
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name]) => !(HOLDERS.has(key) && name === 'ID'))
      .map(([name, part]) => [name, comparable(part, name)]),
  )
}

type Metadata = Readonly<Record<string, string>>

/** Calls any method of one member, and returns the outcome in comparable form. */
export class AuthAsker {
  readonly #client: grpc.Client

  constructor(clientUrl: string, credentials = grpc.credentials.createInsecure()) {
    this.#client = new grpc.Client(new URL(clientUrl).host, credentials)
  }

  /** The first response to one request, or how the call ended without one. */
  async ask(name: string, request: object, metadata: Metadata = {}): Promise<unknown> {
    try {
      return comparable(await this.first(name, request, metadata))
    } catch (error) {
      const { code, details } = error as grpc.ServiceError
      return `${code} ${details}`
    }
  }

  first(name: string, request: object, metadata: Metadata = {}): Promise<object> {
    const [service = '', methodName = ''] = name.split('/')
    const found = definition[`${PACKAGES[service] ?? 'etcdserverpb'}.${service}`]
    const method = (found as grpc.ServiceDefinition | undefined)?.[methodName]
    if (method === undefined) throw new Error(`no method ${name}`)
    const sent = new grpc.Metadata()
    for (const [key, value] of Object.entries(metadata)) sent.set(key, value)
    const options = { deadline: Date.now() + 15_000 }
    const { path, requestSerialize: write, responseDeserialize: read } = method
    return new Promise((resolve, reject) => {
      if (!method.requestStream && !method.responseStream) {
        this.#client.makeUnaryRequest(path, write, read, request, sent, options, (error, answer) =>
          error === null ? resolve(answer as object) : reject(error),
        )
        return
      }
      const stream = method.requestStream
        ? this.#client.makeBidiStreamRequest(path, write, read, sent, options)
        : this.#client.makeServerStreamRequest(path, write, read, request, sent, options)
      stream.on('data', (response: object) => {
        resolve(response)
        stream.cancel()
      })
      stream.on('error', reject)
      stream.on('end', () => reject(new Error('end of stream')))
      if (stream instanceof Writable) stream.write(request)
    })
  }

  close(): void {
    this.#client.close()
  }
}
