import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { recordExit } from './process-timeout.js'

export const ROOT = fileURLToPath(new URL('../../../../', import.meta.url))
/**
 * The installed etcd, 3.4. INTEROP_ETCD substitutes another, to compare the whole suite with that
 * version.
 */
export const ETCD = process.env.INTEROP_ETCD ?? '/usr/bin/etcd'
export const DAEMON_BUILT = join(ROOT, 'dist/bundle/etcd.cjs')

/**
 * The command that starts our member. INTEROP_OURS substitutes another program: with
 * `INTEROP_OURS=/usr/bin/etcd` the suite runs on etcd alone, which verifies its expectations.
 */
export const OURS: readonly [string, ...string[]] =
  process.env.INTEROP_OURS === undefined
    ? [process.execPath, join(ROOT, 'bin/etcd')]
    : [process.env.INTEROP_OURS]

/** The environment in which our member sees eight CPU cores. */
export const MANY_PROCESSORS = {
  NODE_OPTIONS: `--require ${JSON.stringify(join(ROOT, 'test/suites/interop/support/many-processors.cjs'))}`,
}

/** INTEROP_CLIENT_THREADS=2 gives our members that many client threads. Other programs ignore it. */
const THREADS = process.env.INTEROP_CLIENT_THREADS
export const threadsEnvironment = THREADS === undefined ? {} : { ETCD_CLIENT_THREADS: THREADS }

/** The path of a program on PATH; '' if it is not found. */
export function onPath(name: string): string {
  const directories = (process.env.PATH ?? '').split(':')
  return (
    directories.map((directory) => join(directory, name)).find((path) => existsSync(path)) ?? ''
  )
}

/** What test/suites/external/etcd.sh builds; '' where it was not run. */
export const ETCD_35 = onPath('etcd-3.5')
export const ETCDCTL_35 = onPath('etcdctl-3.5')
export const ETCDUTL_35 = onPath('etcdutl-3.5')
export const ETCD_36 = onPath('etcd-3.6')
export const ETCDCTL_36 = onPath('etcdctl-3.6')
export const ETCDUTL_36 = onPath('etcdutl-3.6')
export const ETCD_37 = onPath('etcd-3.7')
export const ETCDCTL_37 = onPath('etcdctl-3.7')
export const ETCDUTL_37 = onPath('etcdutl-3.7')
/** What test/suites/external/go-reads is built into. */
export const GO_READS = onPath('go-reads')

/** What test/suites/external/etcd-2.3.sh builds; '' where it was not run. */
export const ETCD_23 = onPath('etcd-2.3')
export const ETCDCTL_23 = onPath('etcdctl-2.3')

/** An earlier release of this project, such as `released-2.0.0`. test/suites/external/released.sh builds them. */
export type ReleasedKind = `released-${string}`

/** The program that a member runs: the machine's etcd, another version of etcd, ours, or an earlier release of ours. */
export type MemberKind =
  | 'etcd'
  | 'etcd-3.5'
  | 'etcd-3.6'
  | 'etcd-3.7'
  | 'etcd-2.3'
  | 'ours'
  | ReleasedKind

const programs: Readonly<Partial<Record<MemberKind, readonly string[]>>> = {
  etcd: [ETCD],
  'etcd-3.5': [ETCD_35],
  'etcd-3.6': [ETCD_36],
  'etcd-3.7': [ETCD_37],
  'etcd-2.3': [ETCD_23],
  ours: OURS,
}

/** The command, without flags, that starts a member of this kind. */
export const programOf = (kind: MemberKind): readonly string[] =>
  programs[kind] ?? [onPath(`etcd-${kind}`)]

/** How a process ended: its exit code, or the signal that ended it. */
export interface Ending {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

export interface MemberOptions {
  readonly kind: MemberKind
  readonly name: string
  /** This member's directory, with its data in `data` and its output in `log`. */
  readonly directory: string
  readonly clientUrl: string
  readonly peerUrl: string
  /** The peer listen URL, if the advertised `peerUrl` goes through a relay. */
  readonly listenPeerUrl?: string
  /** Everything on the command line besides name, data-dir and the four URL flags. */
  readonly flags: readonly string[]
  /** Flags of every start, even if `start` replaces the others. */
  readonly constantFlags?: readonly string[]
  /** The path of a program to run instead of the one that `kind` names. */
  readonly program?: string
  /** In addition to PATH and HOME. */
  readonly environment?: Readonly<Record<string, string>>
  /** A wrapper command for the program, such as `env NAME=value`. */
  readonly within?: readonly string[]
}

const alive = new Set<ChildProcess>()
process.on('exit', () => {
  for (const child of alive) child.kill('SIGKILL')
})

/**
 * Starts a program whose output goes to a file, and which does not outlive this process. With `isGroup` it leads a
 * process group of its own, as a program started in a terminal does.
 */
export function spawnLogged(
  command: readonly string[],
  options: Readonly<{
    log: string
    cwd: string
    isGroup?: boolean
    environment?: Readonly<Record<string, string>>
  }>,
): ChildProcess {
  const [program = '', ...args] = command
  mkdirSync(dirname(options.log), { recursive: true })
  const output = openSync(options.log, 'a')
  // A flag conflicts with its variable.
  const hasThreadsFlag = args.some((word) => word.startsWith('--client-threads'))
  const child = spawn(program, args, {
    cwd: options.cwd,
    env: {
      PATH: process.env.PATH ?? '',
      HOME: options.cwd,
      ...(hasThreadsFlag ? {} : threadsEnvironment),
      ...options.environment,
    },
    detached: options.isGroup === true,
    stdio: ['ignore', output, output],
  })
  closeSync(output)
  alive.add(child)
  child.once('exit', recordExit)
  child.once('exit', () => alive.delete(child))
  child.once('error', () => alive.delete(child))
  return child
}

/** Resolves when a started process has exited; at once if it already has. */
export function endingOf(child: ChildProcess): Promise<Ending> {
  const now = (): Ending => ({ code: child.exitCode, signal: child.signalCode })
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve(now())
  return new Promise((resolve) => child.once('exit', () => resolve(now())))
}

/** One member as a child process: started, stopped, killed, paused, and started again with the same flags. */
export class MemberProcess {
  readonly options: MemberOptions
  readonly logFile: string
  #child: ChildProcess | undefined
  /** Flags of the next start in place of the first ones (`--initial-cluster-state existing` after a re-add). */
  #flags: readonly string[]
  #isWanted = false

  constructor(options: MemberOptions) {
    this.options = options
    this.logFile = join(options.directory, 'log')
    this.#flags = options.flags
  }

  get name(): string {
    return this.options.name
  }

  get clientUrl(): string {
    return this.options.clientUrl
  }

  get dataDir(): string {
    return join(this.options.directory, 'data')
  }

  get isRunning(): boolean {
    const child = this.#child
    return child !== undefined && child.exitCode === null && child.signalCode === null
  }

  /** Whether the member should be running. If it is not, it exited by itself. */
  get isWanted(): boolean {
    return this.#isWanted
  }

  get pid(): number | undefined {
    return this.isRunning ? this.#child?.pid : undefined
  }

  commandLine(): readonly string[] {
    const { kind, name, clientUrl, peerUrl, listenPeerUrl = peerUrl } = this.options
    return [
      ...(this.options.within ?? []),
      ...(this.options.program === undefined ? programOf(kind) : [this.options.program]),
      ...['--name', name, '--data-dir', this.dataDir],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ...['--listen-peer-urls', listenPeerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...(this.options.constantFlags ?? []),
      ...this.#flags,
    ]
  }

  /** `environment` is for this start alone. */
  start(flags?: readonly string[], environment: Readonly<Record<string, string>> = {}): void {
    if (this.isRunning) throw new Error(`${this.name} runs already`)
    if (flags !== undefined) this.#flags = flags
    this.#isWanted = true
    this.#child = spawnLogged(this.commandLine(), {
      log: this.logFile,
      cwd: this.options.directory,
      environment: { ...this.options.environment, ...environment },
    })
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal)
  }

  /** Resolves when the process has ended, by itself or otherwise. */
  ended(): Promise<Ending> {
    const child = this.#child
    if (child === undefined) throw new Error(`${this.name} was never started`)
    return endingOf(child)
  }

  /** SIGKILL: the member flushes nothing and closes no connection gracefully. */
  async kill(): Promise<void> {
    this.#isWanted = false
    if (!this.isRunning) return
    this.signal('SIGKILL')
    await this.ended()
  }

  /** SIGTERM, and SIGKILL when it has not ended after 15 s. */
  async stop(): Promise<Ending> {
    this.#isWanted = false
    const ended = this.ended()
    this.signal('SIGCONT')
    this.signal('SIGTERM')
    const timer = setTimeout(() => this.signal('SIGKILL'), 15_000)
    try {
      return await ended
    } finally {
      clearTimeout(timer)
    }
  }

  async restart(): Promise<void> {
    await this.kill()
    this.start()
  }

  /** Removes the data directory of a member that is down. */
  wipe(): void {
    if (this.isRunning) throw new Error(`${this.name} must be down to be wiped`)
    rmSync(this.dataDir, { recursive: true, force: true })
  }

  /** Its output, or only the last `bytes` bytes. An offset into the whole output stays valid. */
  log(bytes = Number.POSITIVE_INFINITY): string {
    try {
      return readFileSync(this.logFile, 'utf8').slice(-bytes)
    } catch {
      return ''
    }
  }
}
