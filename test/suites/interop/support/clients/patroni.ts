import { type ChildProcess, execFile, execFileSync } from 'node:child_process'
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '../cluster.js'
import { endingOf, spawnLogged } from '../member-process.js'
import { freePort } from '../ports.js'

export const POSTGRES_BIN = '/usr/lib/postgresql/15/bin'
export const SCOPE = 'batman'
/** Seconds. `LOOP_WAIT_S + 2 * RETRY_TIMEOUT_S` may not be more than the time to live. */
export const LEADER_TTL_S = 15
const LOOP_WAIT_S = 1
const RETRY_TIMEOUT_S = 7
const QUERY_MAX_MS = 10_000
/** Where databases go when their user may not enter the repository. */
const OPEN_BASE = '/var/tmp'
const PASSWORD = 'loopback'

/** PostgreSQL refuses root, so it runs as the user that Debian made for it; without root, as the user that runs the tests. */
const isRoot = process.getuid?.() === 0
const SWITCH_USER = ['/usr/bin/setpriv', '--reuid=postgres', '--regid=postgres', '--init-groups']
const asPostgres = (command: readonly string[]): readonly string[] =>
  isRoot ? [...SWITCH_USER, ...command] : command

function canEnter(directory: string): boolean {
  const [program = '', ...words] = asPostgres(['/usr/bin/test', '-x', directory])
  try {
    execFileSync(program, words)
    return true
  } catch {
    return false
  }
}

/** A directory owned by the user `postgres`. */
export function postgresFolder(): string {
  const own = temporaryDirectory('patroni')
  chmodSync(own, 0o755)
  const directory = canEnter(own) ? own : mkdtempSync(join(OPEN_BASE, 'patroni-'))
  if (isRoot) {
    const id = (flag: string): number =>
      Number(execFileSync('/usr/bin/id', [flag, 'postgres']).toString())
    chownSync(directory, id('-u'), id('-g'))
  }
  return directory
}

/** The result of a psql run. */
export interface Answer {
  readonly isOk: boolean
  readonly stdout: string
  readonly stderr: string
}

/**
 * Runs one statement on the first of `ports` that matches `target`; a timeout counts as a failure.
 */
export function sql(
  ports: readonly number[],
  statement: string,
  target: 'any' | 'read-write' = 'any',
): Promise<Answer> {
  const url = new URL(`postgres://postgres:${PASSWORD}@host/postgres`)
  url.searchParams.set('connect_timeout', '3')
  url.searchParams.set('target_session_attrs', target)
  const hosts = ports.map((port) => `127.0.0.1:${port}`).join(',')
  const words = [url.href.replace('@host', `@${hosts}`), '-AtqX', '-c', statement]
  return new Promise((resolve) => {
    const options = { timeout: QUERY_MAX_MS, killSignal: 'SIGKILL' } as const
    execFile(join(POSTGRES_BIN, 'psql'), words, options, (error, stdout, stderr) =>
      resolve({ isOk: error === null, stdout: stdout.trim(), stderr }),
    )
  })
}

/** The fields of Patroni's status endpoint that tests read. */
export interface PatroniState {
  readonly state?: string
  readonly role?: string
  readonly timeline?: number
}

/** One Patroni with the PostgreSQL that it manages. */
export class PatroniMember {
  readonly name: string
  readonly port: number
  readonly #restPort: number
  readonly #directory: string
  #child: ChildProcess | undefined

  private constructor(name: string, directory: string, port: number, restPort: number) {
    this.name = name
    this.port = port
    this.#restPort = restPort
    this.#directory = directory
  }

  /** Writes the settings of a member, which keeps its leader key in the v2 API of these hosts, or with `etcd3` in v3. */
  static async create(
    options: Readonly<{
      name: string
      directory: string
      etcdHosts: readonly string[]
      api?: 'etcd' | 'etcd3'
    }>,
  ): Promise<PatroniMember> {
    const { name, directory, etcdHosts, api = 'etcd' } = options
    const member = new PatroniMember(name, directory, await freePort(), await freePort())
    mkdirSync(directory, { recursive: true })
    writeFileSync(
      join(directory, `${name}.yml`),
      JSON.stringify(member.#settings({ [api]: { hosts: etcdHosts } })),
    )
    return member
  }

  get #dataDir(): string {
    return join(this.#directory, this.name)
  }

  #settings(store: object): object {
    const listen = (port: number): object => ({
      listen: `127.0.0.1:${port}`,
      connect_address: `127.0.0.1:${port}`,
    })
    const trusted = ['host all all 127.0.0.1/32 trust', 'host replication all 127.0.0.1/32 trust']
    return {
      scope: SCOPE,
      name: this.name,
      restapi: listen(this.#restPort),
      ...store,
      bootstrap: {
        dcs: {
          ttl: LEADER_TTL_S,
          loop_wait: LOOP_WAIT_S,
          retry_timeout: RETRY_TIMEOUT_S,
          synchronous_mode: true,
          postgresql: { use_pg_rewind: true, use_slots: true },
        },
        initdb: [{ encoding: 'UTF8' }, { locale: 'C' }, 'data-checksums'],
        pg_hba: trusted,
      },
      postgresql: {
        ...listen(this.port),
        data_dir: this.#dataDir,
        bin_dir: POSTGRES_BIN,
        pgpass: join(this.#directory, `${this.name}.pgpass`),
        pg_hba: trusted,
        authentication: {
          superuser: { username: 'postgres', password: PASSWORD },
          replication: { username: 'replicator', password: PASSWORD },
        },
        parameters: { unix_socket_directories: '', shared_buffers: '16MB', max_connections: 50 },
      },
      tags: {},
    }
  }

  start(): void {
    this.#child = spawnLogged(
      asPostgres(['/usr/bin/patroni', join(this.#directory, `${this.name}.yml`)]),
      { log: join(this.#directory, `${this.name}.log`), cwd: this.#directory },
    )
  }

  /** This Patroni's status; throws if it does not respond. */
  async state(): Promise<PatroniState> {
    const response = await fetch(`http://127.0.0.1:${this.#restPort}/patroni`)
    return (await response.json()) as PatroniState
  }

  /** Whether Patroni's endpoint for this role responds with success. */
  async is(page: 'primary' | 'sync'): Promise<boolean> {
    return (await fetch(`http://127.0.0.1:${this.#restPort}/${page}`)).status === 200
  }

  /** Performs a switchover, and resolves with Patroni's response. */
  async switchover(to: PatroniMember): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${this.#restPort}/switchover`, {
      method: 'POST',
      body: JSON.stringify({ leader: this.name, candidate: to.name }),
    })
    return response.text()
  }

  #postmaster(): number | undefined {
    try {
      return Number(readFileSync(join(this.#dataDir, 'postmaster.pid'), 'utf8').split('\n', 1)[0])
    } catch {
      return undefined
    }
  }

  /** Kills Patroni first, so that it cannot restart PostgreSQL, and then PostgreSQL. */
  async kill(): Promise<void> {
    const child = this.#child
    if (child === undefined) return
    child.kill('SIGKILL')
    await endingOf(child)
    const postmaster = this.#postmaster()
    if (postmaster === undefined) return
    try {
      process.kill(postmaster, 'SIGKILL')
    } catch {
      // The process has already exited, and left its pid file.
    }
  }

  log(bytes = 4000): string {
    return readFileSync(join(this.#directory, `${this.name}.log`), 'utf8').slice(-bytes)
  }
}
