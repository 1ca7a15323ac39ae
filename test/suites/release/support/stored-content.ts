/** Writes every kind of data that a release can store, and checks that another version serves it unchanged. */
import { expect } from 'vitest'
import type { Cluster } from '../../interop/support/cluster.js'
import type { MemberProcess } from '../../interop/support/member-process.js'
import {
  enableV2Auth,
  fillV2,
  treeOf,
  usersOf,
} from '../../interop/support/scenarios/v2-content.js'
import { until } from '../../interop/support/until.js'
import { etcdctlOf } from './versions.js'

const KEYS_PER_ROUND = 12_000
const KEYS_PER_TXN = 120
const PREFIX = 'bulk/'
const PREFIX_END = 'bulk0'
const LEASE_ID = '4660'
const TENANT_KEYS = 2

/** Flags of the members that hold this content. */
export const CONTENT_FLAGS = ['--enable-v2=true', '--snapshot-count=200', '--bcrypt-cost=4']

interface Response {
  readonly header: { readonly revision: string }
  readonly kvs?: readonly Readonly<{ key: string; value: string }>[]
  readonly [field: string]: unknown
}

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const decoded = (text: string): string => Buffer.from(text, 'base64').toString()
const bulkKey = (index: number): string => PREFIX + String(index).padStart(5, '0')
const BULK_RANGE = { key: base64(PREFIX), range_end: base64(PREFIX_END) }

/** The data of one test cluster, with a model of the keys that it must hold. */
export class StoredContent {
  readonly #cluster: Cluster
  readonly #model = new Map<string, string>()
  #round = 0
  #v2Index = 0
  #compactedRevision = 0
  /** The revision after the previous round, which is kept as history, and after the latest one. */
  #revisions = { previous: 0, latest: 0 }
  #isAuthEnabled = false
  #recorded: unknown

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** The etcdctl flags of an administrator. */
  get rootFlags(): readonly string[] {
    return this.#isAuthEnabled ? ['--user', 'root:root'] : []
  }

  /** Creates v2 keys and users, a lease, v3 users and roles, an invite, a tenant, and the first round of keys. */
  async create({ withAuth }: Readonly<{ withAuth: boolean }>): Promise<void> {
    const member = this.#writer
    const ctl = (command: string): Promise<string> => this.#ctl(member, command)
    this.#v2Index = await fillV2(member)
    await enableV2Auth(member)
    await this.#call(member, 'lease/grant', { ID: LEASE_ID, TTL: 3600 })
    await this.#call(member, 'kv/put', { key: base64('leased'), lease: LEASE_ID })
    await ctl('role add reader')
    await ctl(`role grant-permission reader read ${PREFIX} --prefix`)
    const asV2Root = (command: string): Promise<string> => ctl(`--user root:rootpw ${command}`)
    await asV2Root('user add ann:ann')
    await asV2Root('user grant-role ann reader')
    await asV2Root('user add root:root')
    await asV2Root('user grant-role root root')
    if (withAuth) await asV2Root('auth enable')
    this.#isAuthEnabled = withAuth
    if (withAuth) await ctl('member invite newcomer --ttl 1h')
    await ctl(`tenant add team --prefix team/ --max-keys ${TENANT_KEYS}`)
    for (let index = 0; index < TENANT_KEYS; index++)
      await this.#call(member, 'kv/put', { key: base64(`team/${index}`) })
    await this.change()
  }

  /** Compacts, rewrites or deletes every bulk key, and records the new state. Each round deletes other keys. */
  async change(): Promise<void> {
    const member = this.#writer
    const round = ++this.#round
    const { header } = await this.#call(member, 'kv/put', { key: base64('round') })
    const previous = Number(header.revision)
    await this.#call(member, 'kv/compaction', { revision: previous - 1, physical: true })
    this.#compactedRevision = previous - 1
    let latest = previous
    for (let first = 0; first < KEYS_PER_ROUND; first += KEYS_PER_TXN) {
      const success = Array.from({ length: KEYS_PER_TXN }, (_, at) =>
        this.#operation(first + at, round),
      )
      latest = Number((await this.#call(member, 'kv/txn', { success })).header.revision)
    }
    this.#revisions = { previous, latest }
    this.#recorded = await this.#read(member)
  }

  /** Asserts that every member serves what was last recorded. */
  async verify(): Promise<void> {
    for (const member of this.#cluster.members) {
      const who = `${member.name} running ${member.options.kind}`
      const { kvs = [] } = await this.#call(member, 'kv/range', BULK_RANGE)
      const keys = Object.fromEntries(kvs.map(({ key, value }) => [decoded(key), decoded(value)]))
      expect(keys, who).toEqual(Object.fromEntries(this.#model))
      expect(await this.#read(member), who).toEqual(this.#recorded)
      const compacted = { ...BULK_RANGE, revision: this.#compactedRevision - 1 }
      await expect(this.#call(member, 'kv/range', compacted), who).rejects.toThrow('compacted')
      if (this.#isAuthEnabled) await this.#verifyPermissions(member)
      await this.#verifyTenantLimit(member)
    }
  }

  get #writer(): MemberProcess {
    const [member] = this.#cluster.members
    if (member === undefined) throw new Error('the cluster has no member')
    return member
  }

  #operation(index: number, round: number): object {
    const key = bulkKey(index)
    if ((index + round) % 10 === 0) {
      this.#model.delete(key)
      return { request_delete_range: { key: base64(key) } }
    }
    const value = `${index} in round ${round}`
    this.#model.set(key, value)
    return { request_put: { key: base64(key), value: base64(value) } }
  }

  /** Everything that must survive a change of version, without response headers and remaining TTLs. */
  async #read(member: MemberProcess): Promise<unknown> {
    const call = async (path: string, request: object): Promise<Record<string, unknown>> => {
      const { header: _, ...body } = await this.#call(member, path, request)
      return body
    }
    const { previous, latest } = this.#revisions
    // The linearizable reads come first: the member has caught up before the others.
    const keys = await call('kv/range', BULK_RANGE)
    const history = await call('kv/range', { ...BULK_RANGE, revision: previous })
    const { hash } = await call('maintenance/hashkv', { revision: latest })
    const { TTL: _, ...lease } = await call('lease/timetolive', { ID: LEASE_ID, keys: true })
    const auth: Record<string, unknown> = {}
    for (const name of (await call('auth/user/list', {})).users as string[])
      auth[`user ${name}`] = await call('auth/user/get', { name })
    for (const role of (await call('auth/role/list', {})).roles as string[])
      auth[`role ${role}`] = await call('auth/role/get', { role })
    const v2 = { ...(await treeOf(member, this.#v2Index)), ...(await usersOf(member)) }
    return { keys, history, hash, lease, auth, v2 }
  }

  async #verifyPermissions(member: MemberProcess): Promise<void> {
    const request = { key: base64(bulkKey(0)) }
    await this.#call(member, 'kv/range', request, 'ann')
    await expect(this.#call(member, 'kv/put', request, 'ann')).rejects.toThrow('permission denied')
  }

  async #verifyTenantLimit(member: MemberProcess): Promise<void> {
    const login = { name: 'root', password: 'root' }
    const response = this.#isAuthEnabled
      ? await this.#call(member, 'auth/authenticate', login)
      : undefined
    const headers = { authorization: String(response?.token ?? '') }
    // A member counts a tenant's keys in the background after its start.
    await until(`${member.name} has counted the tenant's keys`, async () => {
      const metrics = await (await fetch(`${member.clientUrl}/metrics`, { headers })).text()
      return metrics.includes(`\netcd_server_tenant_keys{tenant="team"} ${TENANT_KEYS}\n`)
    })
    const put = this.#call(member, 'kv/put', { key: base64('team/one-more') })
    await expect(put).rejects.toThrow('tenant team has reached its limit')
  }

  #ctl(member: MemberProcess, command: string): Promise<string> {
    return this.#cluster.ctl([...this.rootFlags, ...command.split(' ')], {
      program: etcdctlOf(member.options.kind),
      at: member,
    })
  }

  async #call(
    member: MemberProcess,
    path: string,
    request: object,
    user = 'root',
  ): Promise<Response> {
    const post = async (to: string, body: object, headers = {}): Promise<Response> => {
      const init = { method: 'POST', headers, body: JSON.stringify(body) }
      const response = await fetch(`${member.clientUrl}/v3/${to}`, init)
      const text = await response.text()
      if (!response.ok) throw new Error(`${to} at ${member.name}: ${text}`)
      return JSON.parse(text)
    }
    if (!this.#isAuthEnabled) return post(path, request)
    const { token } = await post('auth/authenticate', { name: user, password: user })
    return post(path, request, { authorization: token })
  }
}
