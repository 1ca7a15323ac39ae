/** An in-process member that is started with command-line flags, for testing their effect. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { onTestFinished } from 'vitest'
import { SimpleClient } from '../../../src/client/simple-client.js'
import { parseServerConfig } from '../../../src/config/parse-config.js'
import type { Entropy } from '../../../src/ports/clock.js'
import type { LogFields } from '../../../src/ports/log.js'
import { EtcdServer } from '../../../src/server/etcd-server.js'
import { freePort } from '../../suites/interop/support/ports.js'

export interface LogLine {
  readonly message: string
  readonly fields: LogFields
}

export interface Running {
  readonly server: EtcdServer
  readonly client: SimpleClient
  readonly lines: readonly LogLine[]
  /** Waits for the first log line with this prefix. */
  readonly line: (start: string) => Promise<LogLine>
  /** Where HTTP and gRPC are served. */
  readonly url: string
  readonly dataDir: string
}

const LOCAL = 'http://127.0.0.1:0'
const parent = resolve('.tmp')

/** A directory that is removed when the test ends. */
export function createDirectory(): string {
  mkdirSync(parent, { recursive: true })
  const directory = mkdtempSync(join(parent, 'flags-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

/**
 * Starts a member that stops when the test ends. These flags follow those that select free ports.
 */
export async function startWith(
  flags: readonly string[],
  dataDir = join(createDirectory(), 'data'),
  entropy?: Entropy,
): Promise<Running> {
  const ports = [
    ...[`--listen-client-urls=${LOCAL}`, `--advertise-client-urls=${LOCAL}`],
    ...[`--listen-peer-urls=${LOCAL}`, `--initial-advertise-peer-urls=${LOCAL}`],
  ]
  const argv = [`--data-dir=${dataDir}`, ...ports, `--initial-cluster=default=${LOCAL}`, ...flags]
  const outcome = parseServerConfig(argv, {}, (path) => readFileSync(path))
  if (outcome.kind !== 'run') throw new Error(JSON.stringify(outcome))
  const lines: LogLine[] = []
  const note = (message: string, fields: LogFields = {}): void =>
    void lines.push({ message, fields })
  const log = { isDebugEnabled: false, debug: note, info: note, warn: note, error: note }
  const server = await EtcdServer.start({
    config: outcome.config,
    log,
    entropy,
    onEnd: () => undefined,
  })
  onTestFinished(() => server.stop())
  const line = async (start: string): Promise<LogLine> => {
    for (const untilMs = performance.now() + 10_000; performance.now() < untilMs; ) {
      const found = lines.find(({ message }) => message.startsWith(start))
      if (found !== undefined) return found
      await new Promise((done) => setTimeout(done, 10))
    }
    throw new Error(`no line '${start}' in ${lines.map(({ message }) => message).join('\n')}`)
  }
  const client = new SimpleClient({ transport: server.channel })
  const url = `http://${server.clientAddresses[0]}`
  return { server, client, lines, line, url, dataDir }
}

/**
 * A new cluster of two, both with the same flags; `scheme` is that of their peer URLs. The first is
 * the first to call an election.
 */
export async function startPair(
  scheme: 'http' | 'https',
  flags: readonly string[],
  flagsOfSecond: readonly string[] = [],
): Promise<readonly [Running, Running]> {
  const [one, two] = [await freePort(), await freePort()].map(
    (port) => `${scheme}://127.0.0.1:${port}`,
  )
  const start = (name: string, url: string | undefined, entropy: Entropy): Promise<Running> =>
    startWith(
      [
        ...[`--name=${name}`, `--initial-cluster=one=${one},two=${two}`],
        ...[`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`, ...flags],
        ...(name === 'two' ? flagsOfSecond : []),
      ],
      undefined,
      entropy,
    )
  return Promise.all([
    start('one', one, { below: () => 0 }),
    start('two', two, { below: (bound) => bound - 1 }),
  ])
}
