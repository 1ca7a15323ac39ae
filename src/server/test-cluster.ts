import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { checkIsOptions } from '../client/arguments/options.js'
import { SimpleClient, type SimpleClientOptions } from '../client/simple-client.js'
import { socketPathIn, socketTmpdir } from '../platform/sockets/local-socket.js'
import { Etcd, type EtcdOptions } from './etcd.js'

/** The settings that differ between members, which the cluster chooses itself. */
const CHOSEN = [
  'name',
  'dataDir',
  'walDir',
  'listenClientUrls',
  'listenClientHttpUrls',
  'listenPeerUrls',
  'listenMetricsUrls',
  'advertiseClientUrls',
  'initialAdvertisePeerUrls',
  'initialCluster',
  'initialClusterState',
  'join',
  'registry',
] as const
const SIZE_MAX = 9

/** The options of `TestCluster.start`: its size, and settings for all of its members. */
export interface TestClusterOptions extends Omit<EtcdOptions, (typeof CHOSEN)[number]> {
  /** The number of members, at most 9. Default: 1. */
  readonly size?: number | undefined
}

/** The directories of the clusters that are still running. */
const directories = new Set<string>()

function removeDirectories(): void {
  for (const directory of directories) {
    try {
      rmSync(directory, { recursive: true, force: true })
    } catch {
      // Windows cannot remove LevelDB's open files. That must not change the exit code.
    }
  }
}

function createDirectory(): string {
  const directory = mkdtempSync(join(socketTmpdir(), 'etcd-test-'))
  if (directories.size === 0) process.on('exit', removeDirectories)
  directories.add(directory)
  return directory
}

function removeDirectory(directory: string): void {
  rmSync(directory, { recursive: true, force: true })
  directories.delete(directory)
  if (directories.size === 0) process.off('exit', removeDirectories)
}

/**
 * A disposable cluster in this process, for tests. Its members listen on free loopback ports, keep
 * their data in a temporary directory and skip fsync.
 */
export class TestCluster {
  readonly #settings: EtcdOptions
  readonly #directory = createDirectory()
  readonly #endpoints: string[]
  /** Each member once its latest start or stop has finished; undefined while it is stopped. */
  readonly #members: Promise<Etcd | undefined>[]
  readonly #clients: SimpleClient[] = []
  #startsInFlight = 0
  #stopping: Promise<void> | undefined

  private constructor(size: number, settings: EtcdOptions) {
    const scheme = settings.certFile !== undefined || settings.autoTls === true ? 'https' : 'http'
    this.#settings = settings
    this.#endpoints = Array.from({ length: size }, () => `${scheme}://127.0.0.1:0`)
    this.#members = this.#endpoints.map(() => Promise.resolve(undefined))
  }

  /** Starts a cluster. Resolves once every member serves clients. */
  static async start(options: TestClusterOptions = {}): Promise<TestCluster> {
    checkIsOptions('TestCluster.start()', options)
    const { size = 1, ...settings } = options
    if (!Number.isInteger(size) || size < 1 || size > SIZE_MAX)
      throw new TypeError(`TestCluster.start(): size must be an integer from 1 to ${SIZE_MAX}`)
    const chosen = CHOSEN.find((name) => Reflect.get(settings, name) !== undefined)
    if (chosen !== undefined)
      throw new TypeError(`TestCluster.start(): "${chosen}" cannot be set. Use Etcd.start().`)
    const cluster = new TestCluster(size, settings)
    const starts = cluster.#endpoints.map((_, index) => cluster.startMember(index))
    const failure = (await Promise.allSettled(starts)).find((one) => one.status === 'rejected')
    if (failure === undefined) return cluster
    await cluster.stop()
    throw failure.reason
  }

  /** The client URL of each member. A member keeps its URL across restarts. */
  get endpoints(): readonly string[] {
    return [...this.#endpoints]
  }

  /** Creates a client of all members. It is closed when the cluster stops. */
  client(options: SimpleClientOptions = {}): SimpleClient {
    checkIsOptions('client()', options)
    this.#checkRunning()
    const client = new SimpleClient({ ...options, endpoints: options.endpoints ?? this.endpoints })
    this.#clients.push(client)
    return client
  }

  /** Stops the member at this index of `endpoints`, and keeps its data. */
  async stopMember(index: number): Promise<void> {
    await this.#change(index, async (member) => {
      await member?.stop()
      return undefined
    })
  }

  /**
   * Starts a stopped member again. Resolves once it serves clients, which needs a quorum: if
   * several members are needed for that, start them concurrently.
   */
  async startMember(index: number): Promise<void> {
    this.#checkRunning()
    this.#startsInFlight += 1
    try {
      await this.#ensureStarted(index)
    } finally {
      this.#startsInFlight -= 1
    }
  }

  /** Closes the clients, stops the members and deletes their data. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop()
    return this.#stopping
  }

  /** Stops the cluster at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #stop(): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((client) => client.close()))
    // A start cannot be cancelled, and does not finish without a quorum.
    if (this.#startsInFlight > 0)
      await Promise.allSettled(this.#endpoints.map((_, index) => this.#ensureStarted(index)))
    try {
      await Promise.all(this.#endpoints.map((_, index) => this.stopMember(index)))
    } finally {
      removeDirectory(this.#directory)
    }
  }

  #checkRunning(): void {
    if (this.#stopping !== undefined) throw new Error('the test cluster has been stopped')
  }

  #ensureStarted(index: number): Promise<void> {
    return this.#change(index, async (member) => member ?? (await this.#launch(index)))
  }

  /** Runs the starts and stops of one member in the order of the calls. */
  async #change(
    index: number,
    step: (member: Etcd | undefined) => Promise<Etcd | undefined>,
  ): Promise<void> {
    const current = Number.isInteger(index) ? this.#members[index] : undefined
    if (current === undefined)
      throw new TypeError(`the index of a member must be from 0 to ${this.#members.length - 1}`)
    const changed = current.then(step)
    this.#members[index] = changed.catch(() => undefined)
    await changed
  }

  async #launch(index: number): Promise<Etcd> {
    // Peers must know each other's addresses in advance. A socket path, unlike a free port that is
    // picked in advance, cannot be taken by a test that runs concurrently.
    const peerUrl = (at: number): string => `unix://${socketPathIn(this.#directory, `m${at}.sock`)}`
    const member = await Etcd.start({
      unsafeNoFsync: true,
      ...this.#settings,
      name: `m${index}`,
      dataDir: join(this.#directory, `m${index}`),
      listenClientUrls: this.#endpoints.slice(index, index + 1),
      listenPeerUrls: [peerUrl(index)],
      initialCluster: this.#endpoints.map((_, at) => `m${at}=${peerUrl(at)}`),
    })
    this.#endpoints[index] = member.clientUrl
    return member
  }
}
