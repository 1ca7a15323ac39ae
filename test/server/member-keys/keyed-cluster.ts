/** In-process members on loopback whose data directories and peer URLs a test controls. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFailed, onTestFinished } from 'vitest'
import { type MemberId, NO_MEMBER } from '../../../src/base/ids.js'
import { EtcdClient } from '../../../src/client/client.js'
import { METHODS } from '../../../src/client/methods.js'
import { type KeyRecord, NO_KEYS } from '../../../src/core/membership/key-record.js'
import { Etcd, type EtcdOptions } from '../../../src/index.js'
import { readRecordFile, recordPath } from '../../../src/server/member-keys/record-file.js'
import { freePort } from '../../suites/interop/support/ports.js'
import { eventually } from '../../support/until.js'

export const SECRET = 'only-for-root'
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

export class KeyedCluster {
  readonly directory: string
  readonly peerUrls = new Map<string, string>()
  readonly running = new Map<string, Etcd>()
  /** The warnings and errors of each name, with their fields. */
  readonly logs = new Map<string, string>()
  readonly #settings: EtcdOptions

  constructor(settings: EtcdOptions = {}) {
    mkdirSync(resolve('.tmp'), { recursive: true })
    this.directory = mkdtempSync(join(resolve('.tmp'), 'member-keys-'))
    this.#settings = settings
    onTestFailed(() => {
      for (const [name, log] of this.logs) console.error(`${name}:\n${log.slice(-3000)}`)
    })
    onTestFinished(async () => {
      await this.stop(...this.running.keys())
      rmSync(this.directory, { recursive: true, force: true })
    })
  }

  /** Starts m1 to m3, stores `SECRET`, and enables v3 authentication. */
  static async withAuth(settings?: EtcdOptions, scheme = 'http'): Promise<KeyedCluster> {
    const cluster = new KeyedCluster(settings)
    await cluster.bootstrap(['m1', 'm2', 'm3'], scheme)
    await cluster.enableAuth()
    await cluster.untilKeys(3)
    return cluster
  }

  async plan(name: string, scheme = 'http'): Promise<string> {
    const url = `${scheme}://127.0.0.1:${await freePort()}`
    this.peerUrls.set(name, url)
    return url
  }

  async bootstrap(names: readonly string[], scheme = 'http'): Promise<void> {
    for (const name of names) await this.plan(name, scheme)
    await this.startAll(...names)
  }

  dataDir(name: string): string {
    return join(this.directory, name)
  }

  async start(name: string, settings: EtcdOptions = {}): Promise<void> {
    const write = (message: string, fields?: object): void => {
      this.logs.set(name, `${this.logs.get(name) ?? ''}${message} ${JSON.stringify(fields)}\n`)
    }
    const quiet = (): void => undefined
    const peerUrls = [this.peerUrls.get(name) ?? '']
    const member = await Etcd.start({
      name,
      dataDir: this.dataDir(name),
      listenClientUrls: ['http://127.0.0.1:0'],
      listenPeerUrls: peerUrls,
      initialAdvertisePeerUrls: peerUrls,
      initialCluster: [...this.peerUrls].map((pair) => pair.join('=')),
      bcryptCost: 4,
      unsafeNoFsync: true,
      strictReconfigCheck: false,
      log: { isDebugEnabled: false, debug: quiet, info: quiet, warn: write, error: write },
      ...this.#settings,
      ...settings,
    })
    this.running.set(name, member)
  }

  async startAll(...names: string[]): Promise<void> {
    await Promise.all(names.map((name) => this.start(name)))
  }

  /** One at a time, so that a leader does not wait for a successor that is stopping too. */
  async stop(...names: string[]): Promise<void> {
    for (const name of names) {
      await this.running.get(name)?.stop()
      this.running.delete(name)
    }
  }

  /** A client of one member, which logs in as root if authentication is enabled. */
  root(name = 'm1'): EtcdClient {
    const endpoints = [this.running.get(name)?.clientUrl ?? '']
    const client = new EtcdClient({ endpoints, user: 'root', password: 'pw' })
    onTestFinished(() => client.close())
    return client
  }

  async enableAuth(): Promise<void> {
    const root = this.root()
    await root.call(METHODS.put, { key: bytes('secret'), value: bytes(SECRET) })
    await root.call(METHODS.userAdd, { name: 'root', password: 'pw' })
    await root.call(METHODS.userGrantRole, { user: 'root', role: 'root' })
    await root.call(METHODS.authEnable, {})
  }

  /** The record that a member has saved. */
  record(name: string): KeyRecord {
    return readRecordFile(recordPath(this.dataDir(name))) ?? NO_KEYS
  }

  /** Waits until every running member has saved a record with this number of keys. */
  untilKeys(count: number): Promise<void> {
    return eventually(() => {
      for (const name of this.running.keys())
        expect(this.record(name).members.filter(({ key }) => key)).toHaveLength(count)
    })
  }

  async idOf(name: string, at = 'm1'): Promise<MemberId> {
    const { members } = await eventually(() => this.root(at).call(METHODS.memberList, {}))
    return members.find((member) => member.name === name)?.ID ?? NO_MEMBER
  }

  /** Checks that every running member reads and writes. */
  async expectServing(): Promise<void> {
    for (const name of this.running.keys()) {
      const root = this.root(name)
      await eventually(() => root.call(METHODS.put, { key: bytes(name) }))
      const { kvs } = await eventually(() => root.call(METHODS.range, { key: bytes('secret') }))
      expect(new TextDecoder().decode(kvs[0]?.value)).toBe(SECRET)
    }
  }
}
