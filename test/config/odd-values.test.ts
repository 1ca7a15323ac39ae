// Goal: unusually written values are accepted or rejected as by etcd 3.5, and an error names its
// flag or variable. Method: compare with etcd 3.5.33 for the same command line, environment and
// file, including Windows line endings.
import { describe, expect, test } from 'vitest'
import { configOf, errorOf, given, givenYaml, stderrOf } from './given.js'

describe('accepted', () => {
  test.each([
    [['--grpc-keepalive-min-time=1h30m'], { keepAlive: { minTimeMs: 5_400_000 } }],
    [['--grpc-keepalive-min-time=1.5h'], { keepAlive: { minTimeMs: 5_400_000 } }],
    [['--grpc-keepalive-min-time=+.5s'], { keepAlive: { minTimeMs: 500 } }],
    [['--heartbeat-interval=0x64'], { heartbeatIntervalMs: 100 }],
    [['--heartbeat-interval=0b1100100'], { heartbeatIntervalMs: 100 }],
    [['--heartbeat-interval=0144'], { heartbeatIntervalMs: 100 }],
    [['--heartbeat-interval=1_00'], { heartbeatIntervalMs: 100 }],
    [['--pre-vote=F'], { preVote: false }],
    [['--listen-client-urls= HTTP://127.0.0.1:1\r', '--advertise-client-urls=http://a:1'], {}],
    [['--initial-cluster=,default=http://localhost:2380,'], {}],
  ])('%j', (argv, wanted) => {
    expect(configOf(given(argv))).toMatchObject(wanted)
  })

  test('a file with a BOM and CRLF line endings', () => {
    const text =
      '\ufeffname: "a b"\r\nheartbeat-interval: 0x64\r\ninitial-cluster: "a b=http://localhost:2380"\r\n'
    expect(configOf(givenYaml(text))).toMatchObject({ name: 'a b', heartbeatIntervalMs: 100 })
  })
})

describe('rejected with the name of the flag', () => {
  test.each([
    ['grpc-keepalive-min-time', ['5', ' 5s', '5s ', '"5s"', '1d', ''], 'parse error'],
    ['heartbeat-interval', ['+100', ' 100', '1e2', '100,', '-100', '"100"', ''], 'parse error'],
    ['initial-cluster-state', ['"new"', 'new ', 'New'], 'invalid value'],
    [
      'listen-client-urls',
      ['http://127.0.0.1:0,'],
      'URL scheme must be http, https, unix, or unixs: ',
    ],
  ])('--%s: %j', (name, values, why) => {
    for (const value of values) {
      const text = `invalid value ${JSON.stringify(value)} for flag -${name}: ${why}`
      expect(stderrOf(given([`--${name}=${value}`]))).toBe(text)
    }
  })
})

test.each([
  ['ETCD_HEARTBEAT_INTERVAL', '100\n', 'parse error'],
  ['ETCD_PRE_VOTE', 'false ', 'parse error'],
  ['ETCD_INITIAL_CLUSTER_STATE', '"new', 'invalid value'],
  ['ETCD_GRPC_KEEPALIVE_MIN_TIME', '"5s', 'parse error'],
])('%s=%j is rejected with the name of the variable', (name, value, why) => {
  const text = `invalid value ${JSON.stringify(value)} for ${name}: ${why}`
  expect(errorOf(given([], { [name]: value }))).toBe(text)
})

test.each([
  ['--auto-compaction-retention', '0x10'],
  ['--cipher-suites', 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,'],
  ['--log-outputs', ''],
  ['--log-format', 'JSON'],
  ['--logger', 'ZAP'],
  ['--auth-token', 'simple,'],
])("a log field names the flag if etcd's message does not: %s=%s", (flag, value) => {
  const outcome = given([`${flag}=${value}`])
  const notices = outcome.kind === 'refuse' ? outcome.notices : []
  const failed = notices.find(({ fields }) => fields.error !== undefined)
  expect(failed?.fields.flag, errorOf(outcome)).toBe(flag)
})

test.each([
  ['--raft-read-timeout=720h', { raftReadTimeoutMs: 2 ** 31 - 1 }],
  ['--raft-write-timeout=2562047h', { raftWriteTimeoutMs: 2 ** 31 - 1 }],
  ['--proxy-dial-timeout=2147483648', { v2Proxy: { dialTimeoutMs: 2 ** 31 - 1 } }],
  ['--self-signed-cert-validity=9999', { selfSignedCertValidityYears: 7000 }],
])('%s is clamped to what can be represented', (flag, wanted) => {
  expect(configOf(given([flag]))).toMatchObject(wanted)
})

test('a duration without a unit causes a warning, and is rejected for backups', () => {
  const outcome = givenYaml('corrupt-check-time: 300\n')
  const notices = outcome.kind === 'run' ? outcome.notices : []
  expect(notices.map(({ fields }) => fields.flags)).toContainEqual(['corrupt-check-time'])
  expect(errorOf(givenYaml('backup-interval: 3600\n'))).toContain('must be at least 1ms')
})
