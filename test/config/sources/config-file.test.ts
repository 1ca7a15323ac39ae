// Goal: a YAML file is read as etcd reads it. Method: files whose outcome was seen on etcd 3.4.23.
import { expect, test } from 'vitest'
import { configOf, errorOf, exitCodeOf, given, givenYaml, stderrOf } from '../given.js'

const JSON_ERROR = 'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal'

test.each([
  [
    'election-timeout: abc',
    `${JSON_ERROR} string into Go struct field configYAML.Config.election-timeout of type uint`,
  ],
  [
    'election-timeout: -1',
    `${JSON_ERROR} number -1 into Go struct field configYAML.Config.election-timeout of type uint`,
  ],
  [
    'election-timeout: 1.5',
    `${JSON_ERROR} number 1.5 into Go struct field configYAML.Config.election-timeout of type uint`,
  ],
  [
    'max-concurrent-streams: 4294967296',
    `${JSON_ERROR} number 4294967296 into Go struct field configYAML.Config.max-concurrent-streams of type uint32`,
  ],
  [
    'client-transport-security: 1',
    `${JSON_ERROR} number into Go struct field configYAML.configJSON.client-transport-security of type embed.securityConfig`,
  ],
  ['- a', `${JSON_ERROR} array into Go value of type embed.configYAML`],
  ['initial-cluster-state: foo', 'unexpected clusterState "foo"'],
  [
    'election-timeout: 1\nelection-timeout: 2',
    '--election-timeout[2ms] should be at least as 5 times as --heartbeat-interval[100ms]',
  ],
  ['election-timeout:\nheartbeat-interval: 0', '--heartbeat-interval must be >0 (set to 0ms)'],
  ['feature-gates: "X=true"', 'unrecognized feature gate: X'],
])('%j is rejected with exit code 1', (text, error) => {
  const outcome = givenYaml(text)
  expect(errorOf(outcome)).toBe(error)
  expect(exitCodeOf(outcome)).toBe(1)
})

test.each([
  [
    'listen-peer-urls: foo',
    'unexpected error setting up listen-peer-urls: URL scheme must be http, https, unix, or unixs: foo',
    1,
  ],
  [
    'LISTEN-peer-URLS: foo',
    'unexpected error setting up listen-peer-urls: URL scheme must be http, https, unix, or unixs: foo',
    1,
  ],
  [
    'advertise-client-urls: foo',
    'unexpected error setting up advertise-peer-urls: URL scheme must be http, https, unix, or unixs: foo',
    1,
  ],
  ['cors: foo', 'panic: URL scheme must be http, https, unix, or unixs: foo', 2],
])('%j ends the process without a log line', (text, stderr, exitCode) => {
  const outcome = givenYaml(text)
  expect(stderrOf(outcome)).toBe(stderr)
  expect(exitCodeOf(outcome)).toBe(exitCode)
  expect(outcome.kind === 'refuse' && outcome.notices).toEqual([])
})

test('invalid YAML is rejected with its line number', () => {
  expect(errorOf(givenYaml('a: 1\nname: ['))).toMatch(
    /^error converting YAML to JSON: yaml: line \d+: .+/,
  )
  expect(errorOf(givenYaml('name: *y'))).toMatch(/^error converting YAML to JSON: yaml: /)
})

test("a missing file is rejected with Go's error message", () => {
  expect(errorOf(given(['--config-file=nope']))).toBe('open nope: no such file or directory')
  expect(errorOf(given([], { ETCD_CONFIG_FILE: 'nope' }))).toBe(
    'open nope: no such file or directory',
  )
})

test('a file overrides all flags and variables, and logs that', () => {
  const outcome = given(
    ['--config-file=c.yml', '--name=flag', '--election-timeout=1'],
    { ETCD_NAME: 'variable', ETCD_FOO: 'x' },
    { 'c.yml': 'name: file\nunknown-key: 1\nlisten-client-urls: http://127.0.0.1:1\n' },
  )
  const config = configOf(outcome)
  expect(config.name).toBe('file')
  expect(config.electionTimeoutMs).toBe(1000)
  expect(config.advertiseClientUrls.map((url) => url.text)).toEqual(['http://localhost:2379'])
  const first = outcome.kind === 'run' ? outcome.notices[0] : undefined
  expect(first?.fields).toEqual({ path: 'c.yml' })
  expect(first?.message).toMatch(/^loaded server configuration, other configuration /)
})

test.each<readonly [argv: string[], variables: Record<string, string>, ignored: string[]]>([
  [['--pre-vote=false'], {}, ['--pre-vote (key pre-vote)']],
  [[], { ETCD_PRE_VOTE: 'false' }, ['ETCD_PRE_VOTE (key pre-vote)']],
  [['--name=other'], {}, ['--name (key name)']],
  [['--key-file=k'], {}, ['--key-file (key client-transport-security.key-file)']],
  [[], { ETCD_RAFT_READ_TIMEOUT: '9s' }, ['ETCD_RAFT_READ_TIMEOUT (has no key)']],
  [[], { ETCD_JOIN_TOKEN: 'secret' }, ['ETCD_JOIN_TOKEN (key join-token)']],
  [['--name=file', '--enable-v2'], { ETCD_AUTO_REPAIR: 'true', ETCD_JOIN: '' }, []],
  [
    [],
    { ETCD_NAME: 'default-of-a-unit', ETCD_RUNTIME_TUNING: 'false', ETCD_ROOT_PASSWORD: 'p' },
    [],
  ],
])('with a file, %j and %j cause a warning only if they would change something', (argv, variables, ignored) => {
  const outcome = given(['--config-file=c.yml', ...argv], variables, { 'c.yml': 'name: file' })
  const notices = outcome.kind === 'run' ? outcome.notices : []
  expect(configOf(outcome).preVote).toBe(true)
  expect(notices.find(({ fields }) => 'ignored' in fields)?.fields.ignored ?? []).toEqual(ignored)
})

test.each([
  ['name: 12', { name: '12' }],
  ['initial-cluster-token: 007', { initialClusterToken: '007' }],
  ['initial-cluster-token: 123e456', { initialClusterToken: '123e456' }],
  ['name: on', { name: 'on' }],
  ['proxy: on', { v2Proxy: { mode: 'on' } }],
  ['proxy: off', { v2Proxy: { mode: 'off' } }],
  ['grpc-keepalive-min-time: 5s', { keepAlive: { minTimeMs: 5000 } }],
  ['log-outputs: stderr', { log: { outputs: ['stderr'] } }],
  ['auto-compaction-retention: 1', { autoCompaction: { retentionMs: 3_600_000 } }],
  ['auto-compaction-retention: 5m', { autoCompaction: { retentionMs: 300_000 } }],
  ['pre-vote: "false"', { preVote: false }],
  ['snapshot-count: "5000"', { snapshotCount: 5000 }],
  ['host-whitelist: [b, a]', { hostWhitelist: ['a', 'b'] }],
  [
    'listen-peer-urls: ["http://127.0.0.1:2", "http://127.0.0.1:1"]',
    { listenPeerUrls: [{ host: '127.0.0.1:1' }, { host: '127.0.0.1:2' }] },
  ],
])('%j is accepted as unambiguous, though etcd rejects some of these', (text, wanted) => {
  expect(configOf(givenYaml(text))).toMatchObject(wanted)
})

test.each([
  ['quota-backend-bytes: 1:30', 'string', 'quota-backend-bytes of type int64'],
  ['name: [a]', 'array', 'name of type string'],
  ['name: {a: 1}', 'object', 'name of type string'],
  ['pre-vote: 2', 'number', 'pre-vote of type bool'],
  ['log-outputs: [[a]]', 'array', 'log-outputs of type []string'],
  ['backend-batch-interval: 5 minutes', 'string', 'backend-batch-interval of type time.Duration'],
  ['backend-batch-interval: yes', 'bool', 'backend-batch-interval of type time.Duration'],
])('%j is rejected as ambiguous', (text, what, field) => {
  expect(errorOf(givenYaml(text))).toBe(
    `${JSON_ERROR} ${what} into Go struct field configYAML.Config.${field}`,
  )
})

test('durations are nanoseconds, maps nest, yes is true, an empty file is all defaults', () => {
  const config = configOf(
    givenYaml(`
backend-batch-interval: 5000000
grpc-keepalive-interval: 1e9
pre-vote: no
cors: 'http://a:1'
host-whitelist: b,a
log-outputs: [stdout]
self-signed-cert-validity: 0
socket-options: {reuse-address: yes}
experimental-snapshot-catch-up-entries: 7
client-transport-security:
  cert-file: c
  key-file: k
  trusted-ca-file: ca
peer-transport-security: {allowed-cn: [v, x], skip-client-san-verification: true}
`),
  )
  expect(config).toMatchObject({
    backendBatchIntervalMs: 5,
    preVote: false,
    corsOrigins: ['http://a:1'],
    hostWhitelist: ['a', 'b'],
    selfSignedCertValidityYears: 1,
    snapshotCatchupEntries: 7,
    clientTls: { certFile: 'c', keyFile: 'k', trustedCaFile: 'ca', certAuth: false },
    peerTls: { allowedCommonNames: ['v', 'x'], skipClientSanVerification: true },
  })
  expect(config.keepAlive.intervalMs).toBe(1000)
  expect(config.log.outputs).toEqual(['stdout'])
  expect(givenYaml('').kind).toBe('run')
})

test('unknown keys cause a warning, not an error', () => {
  const outcome = givenYaml('auto-compaction-retension: 1h\npeer-transport-security:\n  crl: x\n')
  const notices = outcome.kind === 'run' ? outcome.notices : []
  const named = notices.filter(({ message }) => message.startsWith('unrecognized key'))
  expect(named.map(({ level, fields }) => [level, fields.key])).toEqual([
    ['warn', 'auto-compaction-retension'],
    ['warn', 'peer-transport-security.crl'],
  ])
})

test.each([
  ['quota-backend-bytes', '8GB', 'write 8GiB, which is 8589934592 bytes, or 8000000000'],
  ['backup-interval', '7d', 'write 168h'],
  ['backend-batch-interval', '1.5', 'write it as 1m30s'],
  ['snapshot-count', '10,000', 'write 10000'],
])('%s: %s gets the same advice as the flag', (key, text, advice) => {
  const stderr = expect.stringContaining(`; ${advice}\n`)
  expect(given([`--${key}`, text])).toMatchObject({ stderr })
  const hint = `invalid value "${text}" for ${key}; ${advice}`
  expect(givenYaml(`${key}: ${text}`)).toMatchObject({ notices: [{}, { fields: { hint } }] })
})
