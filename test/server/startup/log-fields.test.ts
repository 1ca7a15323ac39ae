// Goal: the first log line lists the effective configuration, as in etcd. Method: compare the
// fields for given flags with those that etcd 3.7.4 logged for the same flags.
import { expect, test } from 'vitest'
import { clusterId, memberId } from '../../../src/base/ids.js'
import { SERVER_VERSION } from '../../../src/base/version.js'
import { parseServerConfig } from '../../../src/config/parse-config.js'
import { parseVersion } from '../../../src/core/membership/cluster-version.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { memberFields, startingFields } from '../../../src/server/startup/log-fields.js'

function fieldsOf(...flags: readonly string[]) {
  const outcome = parseServerConfig(
    flags,
    {},
    () => '',
    () => undefined,
  )
  if (outcome.kind !== 'run') throw new Error(`not a start: ${JSON.stringify(outcome)}`)
  return startingFields(outcome.config)
}

test("effective settings are logged under etcd's field names", () => {
  const fields = fieldsOf(
    ...['--name=n', '--data-dir=/nowhere/d', '--experimental-snapshot-catchup-entries=1000'],
    ...['--listen-client-urls=http://127.0.0.1:39200'],
    ...['--advertise-client-urls=http://127.0.0.1:39200'],
  )
  expect(fields).toMatchObject({
    'etcd-version': SERVER_VERSION,
    'git-sha': 'Not provided',
    'member-initialized': false,
    name: 'n',
    'data-dir': '/nowhere/d',
    'wal-dir': '',
    'member-dir': '/nowhere/d/member',
    'heartbeat-interval': '100ms',
    'election-timeout': '1s',
    'snapshot-count': 100_000,
    'snapshot-catchup-entries': 1000,
    'listen-client-urls': ['http://127.0.0.1:39200'],
    'listen-metrics-urls': [],
    cors: [],
    'host-whitelist': [],
    'initial-cluster': 'n=http://localhost:2380',
    'quota-backend-bytes': 2_147_483_648,
    'max-concurrent-streams': 4_294_967_295,
    'auto-compaction-mode': 'periodic',
    'auto-compaction-retention': '0s',
    'discovery-url': '',
    'initial-corrupt-check': false,
    'downgrade-check-interval': '5s',
  })
})

test.each([
  [['--auto-compaction-retention=1'], 'periodic', '1h0m0s'],
  [['--auto-compaction-mode=revision', '--auto-compaction-retention=1000'], 'revision', '1000'],
])('automatic compaction: %s', (flags, mode, retention) => {
  expect(fieldsOf('--data-dir=/nowhere/d', ...flags)).toMatchObject({
    'auto-compaction-mode': mode,
    'auto-compaction-retention': retention,
  })
})

test('feature gates are logged if set individually or through their stage', () => {
  const fieldsBy = (gates: string) => fieldsOf(`--feature-gates=${gates}`)['feature-gates']
  expect(fieldsBy('')).toBe('')
  expect(fieldsBy('AllAlpha=true,CompactHashCheck=false')).toBe(
    'AllAlpha=true,CompactHashCheck=false,InitialCorruptCheck=true,LeaseCheckpoint=true,' +
      'LeaseCheckpointPersist=true,PriorityRequest=true,SetMemberLocalAddr=true,' +
      'StopGRPCServiceOnDefrag=true',
  )
})

test('the effective --v2-deprecation stage is logged', () => {
  for (const given of ['write-only', 'write-only-drop-data', 'gone'])
    expect(fieldsOf(`--v2-deprecation=${given}`)['v2-deprecation']).toBe('write-only')
  expect(fieldsOf()['v2-deprecation']).toBe('not-yet')
})

test.each([
  [undefined, { 'cluster-version': 'to_be_decided' }],
  ['3.6.0', { 'cluster-id': 'bb', 'cluster-version': '3.6' }],
])('a member logs its own version and the cluster version %s', (text, cluster) => {
  const version = text === undefined ? undefined : parseVersion(text)
  const stored = { members: [], removed: [], version }
  const membership = new Membership({ clusterId: clusterId(0xbbn), stored })
  expect(memberFields({ id: memberId(0xaan), clusterId: clusterId(0xbbn), membership })).toEqual({
    'local-member-id': 'aa',
    'local-server-version': SERVER_VERSION,
    ...cluster,
  })
})
