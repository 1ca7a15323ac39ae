/** A cluster of real processes whose network, disks, clocks and failpoints a test controls. */

import {
  copyFileSync,
  existsSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join, resolve } from 'node:path'
import { createSecureContext, type SecureContextOptions } from 'node:tls'
import { idToHex, type MemberId } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { Permission } from '../../../src/wire/mvccpb.js'
import type { StatusResponse } from '../../../src/wire/rpc.js'
import { Authority } from '../interop/support/certificates.js'
import { Cluster } from '../interop/support/cluster.js'
import type { MemberKind, MemberOptions, MemberProcess } from '../interop/support/member-process.js'
import { freePort } from '../interop/support/ports.js'
import { pause } from '../interop/support/until.js'
import { PeerProxy } from './peer-proxy.js'
import { portOwners } from './port-owners.js'
import { SLOWDOWN } from './slowdown.js'
import { SmallDisk } from './small-disk.js'
import { attempt, CallError, Connection, type Method } from './workload/connection.js'
import { rangeOf } from './workload/recording-client.js'
import { PREFIX } from './workload/requests.js'

/** Debian's libfaketime shifts the wall clock of a process, and leaves its monotonic clock alone. */
export const FAKE_TIME = ['/usr/lib/x86_64-linux-gnu', '/usr/lib/aarch64-linux-gnu']
  .map((directory) => `${directory}/faketime/libfaketimeMT.so.1`)
  .find(existsSync)
/** Only detects a hang. It is far beyond what an overloaded machine needs. */
const HANG_MS = 180_000 * SLOWDOWN
/** A wait that takes this long pauses the workload, which may be starving the members. */
const STARVED_MS = 15_000
const LOG_BYTES_MAX = 4 * 1024 ** 2
/** The exit code after an invariant violation or an uncaught exception. No fault excuses it. */
export const EXIT_BUG = 70
const LOGIN = { name: 'token', password: 'secret' }

/** `root`, or one of two users who may access only `PREFIX`, named after how they authenticate. */
export type User = 'root' | 'certificate' | 'token'

export interface ArenaOptions {
  readonly name: string
  /** For each member, a `MemberKind` or the path of a build of this project. */
  readonly programs: readonly string[]
  readonly flags: readonly string[]
  /** Mutual TLS for clients and peers, and authentication. */
  readonly isSecure?: boolean
  /** The number of client threads of each member, by position. */
  readonly clientThreads?: readonly number[]
  /** Puts the first member's data on a `SmallDisk`, if this machine allows it. */
  readonly hasSmallDisk?: boolean
  readonly hasFakeClocks?: boolean
  /** For the members that are not etcd. */
  readonly environment?: Readonly<Record<string, string>>
}

export const isEtcd = ({ options }: MemberProcess): boolean => options.kind.startsWith('etcd')

export class Arena {
  readonly proxy = new PeerProxy()
  readonly cluster: Cluster
  /** The file system of the first member. */
  smallDisk: SmallDisk | undefined
  /** The flags for TLS and authentication. */
  readonly securityFlags: string[] = []
  readonly #options: ArenaOptions
  readonly #ownerOf = portOwners(() => this.members)
  /** The start times of the calls of `until` that are waiting. */
  readonly #waits = new Set<{ readonly startedMs: number }>()
  readonly #failpointUrls = new Map<string, string>()
  readonly #certificates = new Map<User, SecureContextOptions>()
  readonly #admins = new Map<MemberProcess, Connection>()
  readonly #ids = new Map<MemberProcess, MemberId>()
  /** What a member must log if an injected fault makes its current process exit. */
  readonly #excuses = new Map<MemberProcess, Set<string>>()

  constructor(options: ArenaOptions) {
    this.#options = options
    this.cluster = new Cluster({
      name: options.name,
      flags: options.flags,
      scheme: options.isSecure === true ? 'https' : 'http',
      adapt: (planned) => this.#adapt(planned),
    })
  }

  get members(): readonly MemberProcess[] {
    return this.cluster.members
  }

  get isSecure(): boolean {
    return this.#options.isSecure === true
  }

  /** Whether some wait is taking so long that the workload should pause. */
  get isStarved(): boolean {
    return [...this.#waits].some(({ startedMs }) => performance.now() - startedMs > STARVED_MS)
  }

  /** Resolves when all members serve. Call `destroy` even if it fails. */
  async start(): Promise<void> {
    if (this.isSecure) await this.#issueCertificates()
    const kinds = this.#options.programs.map((one) => (one.includes('/') ? 'ours' : one))
    await this.cluster.startAll(kinds as MemberKind[])
    await this.recover()
    if (this.isSecure) await this.#enableAuthentication()
  }

  async destroy(): Promise<void> {
    await this.halt()
    await this.cluster.destroy()
  }

  /** Kills the members, and keeps their files. */
  async halt(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()))
    for (const connection of this.#admins.values()) connection.reset()
    this.proxy.close()
    this.smallDisk?.unmount()
  }

  /** A new connection. Without `isSecure`, the user makes no difference. */
  connect({ clientUrl }: MemberProcess, user: User): Connection {
    if (!this.isSecure) return new Connection(clientUrl)
    const secureContext = createSecureContext(this.#certificates.get(user))
    const login = user === 'token' ? { login: LOGIN } : {}
    return new Connection(clientUrl, { secureContext, ...login })
  }

  /** The shared connection of `root` to a member. */
  admin(member: MemberProcess): Connection {
    const connection = this.#admins.get(member) ?? this.connect(member, 'root')
    this.#admins.set(member, connection)
    return connection
  }

  /** Starts a member that is down. `failpoints` apply to this process only. */
  restart(member: MemberProcess, failpoints?: string): void {
    this.#excuses.delete(member)
    const environment = failpoints === undefined ? {} : { GOFAIL_FAILPOINTS: failpoints }
    member.start(this.cluster.joinFlags(), environment)
  }

  /** Allows the member's current process to exit, if it logs `reason`. */
  allowExit(member: MemberProcess, reason: RegExp): void {
    this.#excuses.set(member, (this.#excuses.get(member) ?? new Set<string>()).add(reason.source))
  }

  /** Whether an injected fault explains why the member exited. A signal has no exit code. */
  isExcused(member: MemberProcess, code: number | null): boolean {
    if (code === null || code === EXIT_BUG) return false
    const log = member.log(20_000)
    return [...(this.#excuses.get(member) ?? [])].some((one) => new RegExp(one, 'i').test(log))
  }

  /** Restarts the members that exited because of a fault. Throws if one exited for another reason. */
  async supervise(): Promise<void> {
    for (const member of this.members) {
      if (member.isRunning || !member.isWanted) continue
      const { code, signal } = await member.ended()
      if (!this.isExcused(member, code)) {
        throw new Error(`${member.name} exited with ${code ?? signal}:\n${member.log(3000)}`)
      }
      if (!member.isRunning) this.restart(member)
    }
  }

  /** Polls until `probe` returns a result. A failed call counts as no result. Supervises meanwhile. */
  async until<Result>(
    what: string,
    probe: () => Promise<Result | undefined | false> | Result | undefined | false,
  ): Promise<Result> {
    let last = ''
    const wait = { startedMs: performance.now() }
    this.#waits.add(wait)
    try {
      for (; performance.now() < wait.startedMs + HANG_MS; await pause(25)) {
        await this.supervise()
        try {
          const result = await probe()
          if (result !== undefined && result !== false) return result
        } catch (error) {
          if (!(error instanceof CallError)) throw error
          last = ` (last error: ${error.message})`
        }
      }
    } finally {
      this.#waits.delete(wait)
    }
    throw new Error(`not within ${HANG_MS / 1000} s: ${what}${last}`)
  }

  /** Whether the member responds to a linearizable read. */
  async serves(member: MemberProcess, timeoutMs = 5000): Promise<boolean> {
    const read = this.admin(member).call(METHODS.range, rangeOf('none'), { timeoutMs })
    return (await attempt(read)) !== undefined
  }

  /** Waits until all members that should be running serve. */
  async recover(): Promise<void> {
    for (const member of this.members.filter(({ isWanted }) => isWanted)) {
      await this.until(`${member.name} serves`, () => this.serves(member))
      const id = (await this.status(member)).header?.memberId
      if (id === undefined) throw new Error(`${member.name} reports no member id`)
      this.#ids.set(member, id)
      this.proxy.name(member.name, idToHex(id))
    }
  }

  status(member: MemberProcess): Promise<StatusResponse> {
    return this.until(`the status of ${member.name}`, () =>
      this.admin(member).call(METHODS.status, {}),
    )
  }

  /** The id that the member had at the last `recover`. */
  idOf(member: MemberProcess): MemberId {
    const id = this.#ids.get(member)
    if (id === undefined) throw new Error(`${member.name} has never served`)
    return id
  }

  /** A running member that considers itself the leader. */
  leader(): Promise<MemberProcess> {
    return this.until('a leader', async () => {
      for (const member of this.members.filter(({ isRunning }) => isRunning)) {
        const status = await attempt(this.admin(member).call(METHODS.status, {}))
        if (status !== undefined && status.leader === status.header?.memberId) return member
      }
      return undefined
    })
  }

  async moveLeader(to: MemberProcess): Promise<void> {
    await this.until(`${to.name} leads`, async () => {
      const leader = await this.leader()
      if (leader === to) return true
      await this.admin(leader).call(METHODS.moveLeader, { targetID: this.idOf(to) })
      return false
    })
  }

  /** Enables a failpoint, or disables it without `terms`. A member that is down is ignored. */
  async failpoint(member: MemberProcess, name: string, terms?: string): Promise<void> {
    const url = `${this.#failpointUrls.get(member.name)}/${name}`
    const request = terms === undefined ? { method: 'DELETE' } : { method: 'PUT', body: terms }
    const headers = { connection: 'close' }
    const response = await fetch(url, { ...request, headers }).catch(() => undefined)
    if (terms !== undefined && response?.ok === false) {
      throw new Error(`${member.name} has no failpoint ${name}`)
    }
  }

  setClock({ options }: Pick<MemberProcess, 'options'>, offsetSeconds: number): void {
    // The same length every time, and no truncation: the member reads the file concurrently.
    const offset = `${offsetSeconds < 0 ? '-' : '+'}${`${Math.abs(offsetSeconds)}`.padStart(6, '0')}`
    const path = join(options.directory, 'clock')
    writeFileSync(path, `${offset}\n`, { flag: existsSync(path) ? 'r+' : 'w' })
  }

  /** Bounds the disk use of a long run. The previous part of a server log stays in `log.1`. */
  rotateLogs(): void {
    for (const { logFile } of this.members) {
      if (statSync(logFile).size < LOG_BYTES_MAX) continue
      copyFileSync(logFile, `${logFile}.1`)
      truncateSync(logFile)
    }
  }

  async #adapt(planned: MemberOptions): Promise<MemberOptions> {
    const { programs, clientThreads, hasSmallDisk, hasFakeClocks, environment } = this.#options
    const position = this.members.length
    const peerUrl = new URL(planned.peerUrl)
    const target = await freePort()
    const ports = { listen: Number(peerUrl.port), target, isTls: this.isSecure }
    await this.proxy.open(planned.name, ports, this.#ownerOf)
    const options = {
      ...planned,
      listenPeerUrl: `${peerUrl.protocol}//127.0.0.1:${target}`,
      constantFlags: this.securityFlags,
    }
    if (planned.kind.startsWith('etcd')) return options
    const failpoints = `127.0.0.1:${await freePort()}`
    this.#failpointUrls.set(planned.name, `http://${failpoints}`)
    if (position === 0 && hasSmallDisk === true) {
      this.smallDisk = SmallDisk.mount(join(planned.directory, 'data'))
    }
    this.setClock({ options }, 0)
    const fakeClock = {
      LD_PRELOAD: FAKE_TIME ?? '',
      FAKETIME_TIMESTAMP_FILE: join(planned.directory, 'clock'),
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
    }
    const threads = clientThreads?.[position]
    const program = programs[position] ?? ''
    return {
      ...options,
      ...(program.includes('/') ? { program: resolve(program) } : {}),
      environment: {
        GOFAIL_HTTP: failpoints,
        ...(threads === undefined ? {} : { ETCD_CLIENT_THREADS: `${threads}` }),
        ...(hasFakeClocks === true ? fakeClock : {}),
        ...environment,
      },
    }
  }

  async #issueCertificates(): Promise<void> {
    const authority = await Authority.create(this.cluster.directory)
    for (const user of ['root', 'certificate', 'token'] as const) {
      // The common name of the token's user is no user, so only the token can grant access.
      const { certFile, keyFile } = await authority.issue(user, user === 'token' ? 'nobody' : user)
      const [ca, cert, key] = [authority.caFile, certFile, keyFile].map((one) => readFileSync(one))
      this.#certificates.set(user, { ca, cert, key })
    }
    const { certFile, keyFile } = await authority.issue('member')
    for (const port of ['--', '--peer-']) {
      this.securityFlags.push(
        ...[`${port}cert-file`, certFile, `${port}key-file`, keyFile],
        ...[`${port}trusted-ca-file`, authority.caFile, `${port}client-cert-auth`],
      )
    }
    this.securityFlags.push('--bcrypt-cost', '4')
  }

  async #enableAuthentication(): Promise<void> {
    const admin = this.admin(await this.leader())
    const apply = <Request>(method: Method<Request, unknown>, request: NoInfer<Request>) =>
      this.until(method.path, () =>
        admin.call(method, request).catch((error: unknown) => {
          // An earlier attempt timed out, but was applied.
          if (String(error).includes('already exists')) return true
          throw error
        }),
      )
    const perm = Permission.create({ permType: 'READWRITE', ...rangeOf(PREFIX) })
    for (const name of ['root', 'workload']) await apply(METHODS.roleAdd, { name })
    await apply(METHODS.roleGrantPermission, { name: 'workload', perm })
    for (const user of ['root', 'certificate', 'token']) {
      await apply(METHODS.userAdd, { name: user, password: LOGIN.password })
      await apply(METHODS.userGrantRole, { user, role: user === 'root' ? 'root' : 'workload' })
    }
    await apply(METHODS.authEnable, {})
    await this.recover()
  }
}
