// Goal: ETCD_* variables set flags as in etcd. Method: outcomes and notices for small environments.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { configOf, errorOf, exitCodeOf, given, givenYaml } from '../given.js'

const messages = (outcome: ReturnType<typeof given>): readonly string[] =>
  outcome.kind === 'print' ? [] : outcome.notices.map(({ level, message }) => `${level} ${message}`)

test('a variable sets its flag and is reported', () => {
  const outcome = given([], { ETCD_NAME: 'a' })
  expect(configOf(outcome).name).toBe('a')
  expect(outcome.kind === 'run' && outcome.notices[0]).toEqual({
    level: 'info',
    message: 'recognized and used environment variable',
    fields: { 'variable-name': 'ETCD_NAME', 'variable-value': 'a' },
  })
})

test('passwords are not logged, wherever they come from', () => {
  const secret = 'a-secret'
  for (const outcome of [
    given([], { ETCD_DISCOVERY_PASSWORD: secret }),
    given(['--discovery-password', secret]),
  ]) {
    expect(outcome.kind).toBe('run')
    expect(JSON.stringify(outcome.kind === 'run' && outcome.notices)).not.toContain(secret)
  }
})

test.each([
  [['--name', 'b'], { ETCD_NAME: 'b' }],
  [['--name', 'b'], { ETCD_NAME: '' }],
  [['--enable-pprof'], { ETCD_ENABLE_PPROF: '1' }],
  [['--log-outputs=stderr,stdout'], { ETCD_LOG_OUTPUTS: 'stdout,stderr' }],
  [['--grpc-keepalive-interval=60s'], { ETCD_GRPC_KEEPALIVE_INTERVAL: '1m' }],
])('%j may be combined with an equal or empty variable: %j', (argv, environment) => {
  expect(configOf(given(argv, environment))).toEqual(configOf(given(argv)))
})

test.each(['a', 'B'])('a flag and a conflicting variable (%j) are fatal', (text) => {
  const outcome = given(['--name', 'b'], { ETCD_NAME: text })
  expect(exitCodeOf(outcome)).toBe(1)
  expect(outcome.kind === 'refuse' && outcome.notices).toEqual([
    {
      level: 'fatal',
      message:
        'conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))',
      fields: { 'environment-variable': 'ETCD_NAME' },
    },
  ])
})

test('quotes from a Docker env file are stripped', () => {
  const lines = {
    ETCD_NAME: '"n2"',
    ETCD_INITIAL_CLUSTER: '"n1=http://127.0.0.1:1,n2=http://127.0.0.1:2"',
    ETCD_INITIAL_ADVERTISE_PEER_URLS: "'http://127.0.0.1:2'",
    ETCD_INITIAL_CLUSTER_STATE: '"existing"',
    ETCD_HEARTBEAT_INTERVAL: '"99"\r',
    ETCD_DATA_DIR: '"n2"',
  }
  const bare = Object.entries(lines).map(([name, text]) => [
    name,
    text.replace(/^.(.*?).\r?$/, '$1'),
  ])
  expect(configOf(given([], lines))).toEqual(configOf(given([], Object.fromEntries(bare))))
  expect(configOf(given([], lines)).dataDir).toBe('n2')
})

test('a newer variable takes precedence over its older name', () => {
  for (const [older, newer] of [
    [{ ETCD_DEBUG: 'true' }, { ETCD_LOG_LEVEL: 'warn' }],
    [{ ETCD_LOG_OUTPUT: 'stdout' }, { ETCD_LOG_OUTPUTS: 'stderr' }],
    [{ ETCD_EXPERIMENTAL_MAX_LEARNERS: '2' }, { ETCD_MAX_LEARNERS: '3' }],
  ] as const) {
    expect(configOf(given([], older))).not.toEqual(configOf(given([])))
    expect(configOf(given([], { ...older, ...newer }))).toEqual(configOf(given([], newer)))
  }
})

test('an empty variable sets nothing, and is reported as unrecognized', () => {
  const outcome = given([], { ETCD_NAME: '' })
  expect(configOf(outcome).name).toBe('default')
  expect(messages(outcome)[0]).toBe('warn unrecognized environment variable')
})

test('an unknown variable with our prefix is a warning, others are ignored', () => {
  const outcome = given([], { ETCD_FOO: 'b', PATH: '/bin', ETCDCTL_API: '3' })
  const warnings = outcome.kind === 'run' ? outcome.notices.filter((n) => n.level === 'warn') : []
  expect(warnings[0]).toEqual({
    level: 'warn',
    message: 'unrecognized environment variable',
    fields: { 'environment-variable': 'ETCD_FOO=***' },
  })
  expect(warnings.filter((n) => n.message.startsWith('unrecognized'))).toHaveLength(1)
})

test('the variables that Kubernetes sets for a Service cause no warning', () => {
  const suffixes = [
    ...['SERVICE_HOST', 'SERVICE_PORT', 'SERVICE_PORT_CLIENT', 'PORT', 'PORT_2379_TCP'],
    ...['PORT_2379_TCP_PROTO', 'PORT_2379_TCP_PORT', 'PORT_2379_TCP_ADDR'],
  ]
  const links = ['ETCD', 'ETCD_CLIENT'].flatMap((name) => suffixes.map((end) => `${name}_${end}`))
  const mistakes = ['ETCD_PEER_PORT', 'ETCD_CLIENT_URLS']
  const outcome = given([], Object.fromEntries([...links, ...mistakes].map((name) => [name, '1'])))
  const notices = outcome.kind === 'run' ? outcome.notices : []
  const unknown = notices.filter(({ message }) => message.startsWith('unrecognized'))
  expect(unknown.map(({ fields }) => fields)).toEqual(
    mistakes.map((name) => ({ 'environment-variable': `${name}=***` })),
  )
})

test('no warning shows a password', () => {
  const outcome = given([], { ETCD_ROOT_PASSWORD: 'hunter2', ETCD_USER: 'root:hunter2' })
  expect(JSON.stringify(outcome)).not.toContain('hunter2')
  expect(JSON.stringify(outcome)).toContain('"ETCD_USER=***"')
})

test.each([
  [{ ETCD_ELECTION_TIMEOUT: 'x' }, 'invalid value "x" for ETCD_ELECTION_TIMEOUT: parse error'],
  [{ ETCD_ENABLE_PPROF: 'yes' }, 'invalid value "yes" for ETCD_ENABLE_PPROF: parse error'],
  [
    { ETCD_LISTEN_PEER_URLS: 'foo' },
    'invalid value "foo" for ETCD_LISTEN_PEER_URLS: URL scheme must be http, https, unix, or unixs: foo',
  ],
  [
    { ETCD_ELECTION_TIMEOUT: 'x', ETCD_HEARTBEAT_INTERVAL: 'y' },
    'invalid value "y" for ETCD_HEARTBEAT_INTERVAL: parse error',
  ],
])('an invalid variable is rejected with exit code 1: %j', (environment, text) => {
  const outcome = given([], environment)
  expect(errorOf(outcome)).toBe(text)
  expect(exitCodeOf(outcome)).toBe(1)
})

test('ETCD_VERSION is ignored with a warning, and ETCD_UNSUPPORTED_ARCH silently', () => {
  const outcome = given([], { ETCD_VERSION: '3.4', ETCD_UNSUPPORTED_ARCH: 'arm' })
  expect(outcome.kind).toBe('run')
  expect(messages(outcome)[0]).toBe('warn cannot set special environment variable')
  expect(messages(outcome)).not.toContain('warn unrecognized environment variable')
})

test("etcd 3.7's notices about a setting are logged for every source", () => {
  const kept = 'info --max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.'
  for (const outcome of [
    given(['--max-snapshots=5']),
    given([], { ETCD_MAX_SNAPSHOTS: '5' }),
    givenYaml('max-snapshots: 5'),
  ])
    expect(messages(outcome)).toContain(kept)
  const enforced = expect.stringContaining('The default value is enforced, ignoring user input.')
  expect(messages(given(['--v2-deprecation=gone']))).toContainEqual(enforced)
  expect(messages(given(['--v2-deprecation=write-only']))).not.toContainEqual(enforced)
  const unsaved = expect.stringContaining('checkpointing is enabled without persistence')
  expect(messages(given(['--feature-gates=LeaseCheckpoint=true']))).toContainEqual(unsaved)
  expect(messages(given(['--feature-gates=AllAlpha=true']))).not.toContainEqual(unsaved)
})

test('peer timeouts below 5s are raised and reported', () => {
  const outcome = given(['--raft-read-timeout=1s', '--raft-write-timeout=6s'])
  expect(configOf(outcome)).toMatchObject({ raftReadTimeoutMs: 5000, raftWriteTimeoutMs: 6000 })
  expect(messages(outcome)).toContain('info raft-read-timeout increased to minimum value: 5s')
  expect(messages(outcome).join()).not.toContain('raft-write-timeout')
})

test('a path or URL with quotes or spaces gets a warning, and a quoted bucket stays a bucket', () => {
  const environment = {
    ETCD_BACKUP_DIR: '"s3://backups/etcd"',
    ETCD_DATA_DIR: 'data ',
    AWS_ENDPOINT_URL: "'http://127.0.0.1:1'",
    ETCD_WAL_DIR: 'my wal',
    ETCD_NAME: '"n1"',
  }
  const outcome = given([], environment)
  const notices = outcome.kind === 'print' ? [] : outcome.notices
  const warnings = notices
    .filter(({ message }) => /quotes/.test(message))
    .map(({ fields }) => fields)
  expect(warnings).toMatchObject([
    { 'environment-variable': 'ETCD_BACKUP_DIR', effect: 'they were removed' },
    { 'environment-variable': 'ETCD_DATA_DIR', effect: 'they were removed' },
    { 'environment-variable': 'AWS_ENDPOINT_URL', effect: 'they are part of the value' },
  ])
  expect(configOf(outcome).backups?.location).toBe('s3://backups/etcd')
})

test.skipIf(process.platform === 'win32')(
  'only an existing directory keeps a carriage return',
  () => {
    const parent = mkdtempSync(join(tmpdir(), 'etcd-crlf-'))
    onTestFinished(() => rmSync(parent, { recursive: true }))
    const [data, wal] = [join(parent, 'data'), join(parent, 'wal\r')]
    mkdirSync(wal)
    const outcome = given([], { ETCD_DATA_DIR: `${data}\r`, ETCD_WAL_DIR: wal })
    expect(configOf(outcome)).toMatchObject({ dataDir: data, walDir: wal })
    const notices = outcome.kind === 'print' ? [] : outcome.notices
    expect(notices.filter(({ message }) => /carriage return|quotes/.test(message))).toMatchObject([
      { fields: { 'environment-variable': 'ETCD_DATA_DIR', effect: 'it was removed' } },
      { fields: { 'environment-variable': 'ETCD_WAL_DIR', effect: 'it is part of the value' } },
    ])
  },
)

test.skipIf(process.platform === 'win32')(
  'only an existing directory keeps quotes and spaces',
  () => {
    const parent = mkdtempSync(join(tmpdir(), 'etcd-quotes-'))
    onTestFinished(() => rmSync(parent, { recursive: true }))
    for (const text of ['"/data"', "'/data'", ' /data', '"/data" \r']) {
      expect(configOf(given([], { ETCD_DATA_DIR: text })).dataDir).toBe('/data')
      expect(configOf(given([`--wal-dir=${text}`], { ETCD_WAL_DIR: text })).walDir).toBe('/data')
    }
    const used = join(parent, 'data ')
    mkdirSync(used)
    expect(configOf(given([], { ETCD_DATA_DIR: `${used}\r` })).dataDir).toBe(used)
    expect(configOf(given([`--data-dir=${used}`])).dataDir).toBe(used)
  },
)
