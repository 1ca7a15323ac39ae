/** Members in this process, and everything that clients can read from them. */
import { join } from 'node:path'
import type { Log } from '../../../../src/ports/log.js'
import { Etcd, type EtcdOptions } from '../../../../src/server/etcd.js'

export type KeyValue = Readonly<{ key: string; value: string; lease?: string }>

export interface Contents {
  readonly revision: number
  /** By key in base64, with revisions, version and lease. */
  readonly keys: Readonly<Record<string, KeyValue>>
  /** The keys at each earlier revision that is not compacted. */
  readonly history: readonly unknown[]
  readonly metadata: unknown
  readonly v2: unknown
}

export type Endpoint = Pick<Etcd, 'clientUrl'>

export const base64 = (text: string): string => Buffer.from(text).toString('base64')

/** Calls the JSON gateway. Rejects with the server's error. */
export async function call({ clientUrl }: Endpoint, path: string, request: object = {}) {
  const body = JSON.stringify(request)
  const response = await fetch(`${clientUrl}/v3/${path}`, { method: 'POST', body })
  const text = await response.text()
  if (!response.ok) throw new Error(text)
  return JSON.parse(text)
}

export async function contentsOf(member: Endpoint): Promise<Contents> {
  const range = (revision: number) =>
    call(member, 'kv/range', { key: 'AA==', range_end: 'AA==', revision })
  const { header, kvs = [] } = await range(0)
  const history: unknown[] = []
  try {
    for (let at = header.revision - 1; at > 0; at--) history.push((await range(at)).kvs)
  } catch (error) {
    if (!String(error).includes('has been compacted')) throw error
  }
  const v2 = await fetch(`${member.clientUrl}/v2/keys/?recursive=true&sorted=true`)
  return {
    revision: Number(header.revision),
    keys: Object.fromEntries(kvs.map((kv: KeyValue) => [kv.key, kv])),
    history,
    metadata: {
      leases: (await call(member, 'lease/leases')).leases,
      users: (await call(member, 'auth/user/list')).users,
      roles: (await call(member, 'auth/role/list')).roles,
    },
    v2: (await v2.text()).match(/"key":"[^"]*","value":"[^"]*"/g),
  }
}

/** The members whose data directories are in `root`, by name. */
export class Members {
  /** The warnings and errors of all members, as JSON. */
  readonly logged: string[] = []
  readonly #running = new Set<Etcd>()
  readonly #root: string

  constructor(root: string) {
    this.#root = root
  }

  dataDir(name: string): string {
    return join(this.#root, name)
  }

  peerUrl(name: string): string {
    return `unix://${join(this.#root, `${name}.sock`)}`
  }

  cluster(names: readonly string[]): readonly string[] {
    return names.map((name) => `${name}=${this.peerUrl(name)}`)
  }

  async start(name: string, options: EtcdOptions = {}): Promise<Etcd> {
    const ignore = (): void => undefined
    const warn: Log['warn'] = (message, fields) =>
      void this.logged.push(JSON.stringify({ message, code: fields?.code, error: fields?.error }))
    const member = await Etcd.start({
      name,
      dataDir: this.dataDir(name),
      listenClientUrls: ['http://127.0.0.1:0'],
      listenPeerUrls: [this.peerUrl(name)],
      initialCluster: this.cluster([name]),
      heartbeatInterval: 20,
      electionTimeout: 400,
      strictReconfigCheck: false,
      unsafeNoFsync: true,
      log: { isDebugEnabled: false, debug: ignore, info: ignore, warn, error: warn },
      ...options,
    })
    this.#running.add(member)
    return member
  }

  async stopAll(): Promise<void> {
    for (const member of this.#running) await member.stop()
    this.#running.clear()
  }
}
