// Goal: our configuration errors are those of etcd 3.7. Method: give the same invalid command
// lines, environments and files to etcd and to parseServerConfig, and compare text and exit code.
// The first three lists stop etcd before it opens a port; with the last, it listens briefly on
// ephemeral loopback ports.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { findFlag } from '../../../../src/config/flags/flag-table.js'
import { parseServerConfig } from '../../../../src/config/parse-config.js'
import { checkInitialCluster } from '../../../../src/config/urls/initial-cluster.js'
import { ETCD, ETCD_35, ETCD_36, ETCD_37 } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const base = fileURLToPath(new URL('../../../../.tmp/', import.meta.url))
let directory = ''

beforeAll(() => {
  mkdirSync(base, { recursive: true })
  directory = mkdtempSync(join(base, 'config-oracle-'))
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

interface Failure {
  readonly error: string
}

interface Ending {
  readonly text: string
  readonly exitCode: number | null
}

/** etcd's error: the error field of a log line, or else the first line. */
function textOf(stderr: string): string {
  const line = /^\{.*"error":.*$/m.exec(stderr)?.[0]
  return line === undefined ? stderr.split('\n', 1).join('') : (JSON.parse(line) as Failure).error
}

function etcdEnding(argv: readonly string[], environment: Record<string, string>): Ending {
  const { status, stderr } = spawnSync(ETCD_37, argv, {
    cwd: directory,
    env: environment,
    encoding: 'utf8',
    timeout: 10_000,
  })
  return { text: textOf(stderr), exitCode: status }
}

function ourEnding(argv: readonly string[], environment: Record<string, string>): Ending {
  const outcome = parseServerConfig(argv, environment, (path) =>
    readFileSync(join(directory, path), 'utf8'),
  )
  if (outcome.kind === 'run') return { text: 'runs', exitCode: null }
  const notices = outcome.kind === 'refuse' ? outcome.notices : []
  const failed = notices.find(({ fields }) => typeof fields.error === 'string')
  const text = failed === undefined ? outcome.stderr?.split('\n', 1)[0] : failed.fields.error
  return { text: String(text), exitCode: outcome.exitCode }
}

const lines: readonly (readonly string[])[] = [
  ['--foo'],
  ['--name'],
  ['---name=a'],
  ['--=a'],
  ['-'],
  ['word'],
  ['--', 'word'],
  ['--pre-vote', 'x'],
  ['--pre-vote=x'],
  ['--snapshot-count', 'abc'],
  ['--snapshot-count', '08'],
  ['--snapshot-count', '1__0'],
  ['--snapshot-count', '99999999999999999999999'],
  ['--heartbeat-interval=-1'],
  ['--heartbeat-interval=0'],
  ['--election-timeout', '0x10'],
  ['--election-timeout', '0b111'],
  ['--election-timeout=100'],
  ['--election-timeout=60000'],
  ['--backend-batch-interval', '5'],
  ['--backend-batch-interval', '1h-1m'],
  ['--backend-batch-interval', '.s'],
  ['--quota-backend-bytes=1e3'],
  ['--max-concurrent-streams=-1'],
  ['--max-concurrent-streams=4294967296'],
  ['--initial-cluster-state=foo'],
  ['--listen-peer-urls', 'foo'],
  ['--listen-peer-urls', 'ftp://a:1'],
  ['--listen-peer-urls', 'http://a:1/x'],
  ['--listen-peer-urls', 'http://[::1:80'],
  ['--listen-peer-urls', 'http://[::1]x:80'],
  ['--listen-peer-urls', 'http://a b:80'],
  ['--listen-peer-urls', 'http://a:1%zz'],
  ['--listen-peer-urls', 'http://%zz:1'],
  ['--listen-peer-urls', 'http://%4:1'],
  ['--listen-peer-urls', 'http://a:1:2'],
  ['--listen-peer-urls', 'http://a\tb:1'],
  ['--listen-peer-urls', '127.0.0.1:1'],
  ['--listen-peer-urls', 'http:127.0.0.1:1'],
  ['--listen-peer-urls', '://a'],
  ['--listen-peer-urls', 'http://example.com:2380'],
  ['--listen-client-urls', 'http://127.0.0.1:1'],
  ['--listen-client-urls', ''],
  ['--cors', ''],
  ['--cors', '*,http://b:2'],
  ['--initial-advertise-peer-urls', 'http://:2380'],
  ['--advertise-client-urls', 'http://:2380,http://a:1'],
  ['--auto-compaction-mode=x'],
  ['--logger=foo'],
  ['--log-outputs=default,stdout'],
  ['--log-outputs='],
  ['--config-file=missing.yml'],
  ['--max-concurrent-streams=x'],
  ['--cors=x'],
  ['--discovery-fallback=x'],
  ['--v2-deprecation=x'],
  ['--initial-cluster=a=http://b:1', '--discovery-srv=y'],
  ['--discovery-endpoints=a', '--discovery-srv=y'],
  ['--discovery-token=y'],
  ['--discovery-endpoints=y'],
  ['--discovery-token=y', '--discovery-endpoints=a,'],
  ['--logger=capnslog'],
  ['--log-format=x'],
  ['--log-level=x'],
  ['--enable-log-rotation'],
  ['--enable-log-rotation', '--log-outputs=a,b'],
  ['--enable-log-rotation', '--log-outputs=a', '--log-rotation-config-json={"maxsize":"a"}'],
  ['--feature-gates=Unknown=true'],
  ['--feature-gates=CompactHashCheck'],
  ['--feature-gates=CompactHashCheck=x'],
  ['--feature-gates=LeaseCheckpointPersist=true'],
  ['--compact-hash-check-time=-90s'],
  ['--enable-distributed-tracing', '--distributed-tracing-sampling-rate=-1'],
  ['--enable-distributed-tracing', '--distributed-tracing-sampling-rate=1000001'],
  ['--tls-min-version=x'],
  ['--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'],
  ['--tls-min-version=TLS1.3', '--cipher-suites=a'],
]

const environments: readonly Record<string, string>[] = [
  { ETCD_ELECTION_TIMEOUT: 'x' },
  { ETCD_ELECTION_TIMEOUT: 'x', ETCD_HEARTBEAT_INTERVAL: 'y' },
  { ETCD_ENABLE_PPROF: 'yes' },
  { ETCD_LISTEN_PEER_URLS: 'foo' },
  { ETCD_CONFIG_FILE: 'missing.yml' },
]

const files: readonly string[] = [
  'election-timeout: abc',
  'election-timeout: -1',
  'election-timeout: 1.5',
  'election-timeout: 010',
  'backend-batch-interval: 1.5',
  'max-concurrent-streams: 4294967296',
  'client-transport-security: 1',
  'listen-peer-urls: foo',
  'LISTEN-peer-URLS: foo',
  'advertise-client-urls: foo',
  'initial-cluster-state: foo',
  'client-transport-security: {cert-file: [1]}',
  'discovery-config: {client: {secure: {cert: [1]}}}',
  'discovery-config: 1',
  'feature-gates: A',
  'feature-gates: A=true',
  'v2-deprecation: [1]',
  'election-timeout: 1\nelection-timeout: 2',
  'heartbeat-interval: 0',
  '- a',
]

/** These fail only at startup, after the listeners are open. */
const starts: readonly (readonly string[])[] = [
  ['--auto-compaction-retention=x'],
  ['--auto-compaction-retention=-1'],
  ['--auto-compaction-retention=5x'],
  ['--auto-compaction-mode=revision', '--auto-compaction-retention=x'],
  ['--cipher-suites=foo'],
  ['--cipher-suites='],
  ['--peer-cert-file=x'],
  ['--listen-client-urls=https://127.0.0.1:0'],
  ['--initial-cluster=a=http://127.0.0.1:1'],
  ['--initial-cluster='],
  ['--initial-cluster=n'],
  ['--initial-cluster=n=foo'],
  ['--initial-cluster=n=http://localhost:1'],
  ['--initial-cluster=n=http://127.0.0.1:2'],
  ['--initial-cluster=n=http://127.0.0.1:1,n=http://127.0.0.1:1'],
  ['--initial-cluster=n=http://127.0.0.1:1,n=http://127.0.0.1:2'],
  ['--initial-cluster=n=http://127.0.0.1:1,b=http://127.0.0.1:1'],
  [
    '--initial-cluster=n=http://127.0.0.1:1',
    '--initial-advertise-peer-urls=http://127.0.0.1:1,http://127.0.0.1:2',
  ],
  [
    '--initial-cluster=n=http://127.0.0.1:1,b=http://127.0.0.1:1',
    '--initial-cluster-state=existing',
  ],
]

async function ourStart(argv: readonly string[]): Promise<Ending> {
  const outcome = parseServerConfig(argv, {}, () => '')
  if (outcome.kind !== 'run') return ourEnding(argv, {})
  const check = await checkInitialCluster(outcome.config, async (host) => host)
  return check.kind === 'refused'
    ? { text: check.error, exitCode: 1 }
    : { text: 'runs', exitCode: null }
}

describeWith(['etcd-3.7'], 'errors and exit codes match etcd 3.7', () => {
  test.each(lines.map((argv) => [argv]))('command line %j', (argv) => {
    expect(ourEnding(argv, {})).toEqual(etcdEnding(argv, {}))
  })

  test.each(starts.map((argv) => [argv]))('start %j', async (argv) => {
    const around = [
      '--name=n',
      '--listen-peer-urls=http://127.0.0.1:0',
      '--listen-client-urls=http://127.0.0.1:0',
      '--advertise-client-urls=http://127.0.0.1:1',
      '--initial-advertise-peer-urls=http://127.0.0.1:1',
    ]
    const whole = around.filter((flag) => {
      return !argv.some((own) => own.split('=')[0] === flag.split('=')[0])
    })
    expect(await ourStart([...whole, ...argv])).toEqual(etcdEnding([...whole, ...argv], {}))
  })

  test.each(environments)('environment %j', (environment) => {
    expect(ourEnding([], environment)).toEqual(etcdEnding([], environment))
  })

  test.each(files)('file %j', (text) => {
    writeFileSync(join(directory, 'c.yml'), text)
    const argv = ['--config-file=c.yml']
    expect(ourEnding(argv, {})).toEqual(etcdEnding(argv, {}))
  })
})

describeWith(['etcd', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7'], 'the flag table', () => {
  test.each([
    ETCD,
    ETCD_35,
    ETCD_36,
    ETCD_37,
  ])('has every flag that the help of %s names', (program) => {
    const { stdout, stderr } = spawnSync(program, ['--help'], { encoding: 'utf8' })
    const names = [...`${stdout}${stderr}`.matchAll(/^\s+--([a-z][\w-]*)/gm)].map(
      ([, name = '']) => name,
    )
    expect(names.length).toBeGreaterThan(70)
    expect(names.filter((name) => findFlag(name) === undefined)).toEqual([])
  })
})
