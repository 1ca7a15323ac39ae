// Goal: alerts and runbooks for etcd find their log lines. Method: report each event, and compare
// the line with that of etcd 3.5.33.
import { expect, test } from 'vitest'
import { memberId, NO_MEMBER, requestId, revision, term } from '../../../src/base/ids.js'
import type { MemberSettings } from '../../../src/member/member-settings.js'
import { LogMessages } from '../../../src/member/observe/log-messages.js'
import type { LogFields } from '../../../src/ports/log.js'
import { PutRequest, RangeRequest } from '../../../src/wire/rpc.js'

function setup(settings: Partial<MemberSettings> = {}) {
  const lines: [string, string, LogFields | undefined][] = []
  const write = (level: string) => (message: string, fields?: LogFields) =>
    void lines.push([level, message, fields])
  const log = {
    isDebugEnabled: false,
    debug: write('debug'),
    info: write('info'),
    warn: write('warn'),
    error: write('error'),
  }
  const given = { quotaBytes: 1_000_000, warningApplyMs: 100, ...settings } as MemberSettings
  return { lines, events: new LogMessages(log, memberId(0xabcn), given) }
}

test('logs whether the backend quota is enabled', () => {
  const fields = {
    'quota-name': 'v3-applier',
    'quota-size-bytes': 1_000_000,
    'quota-size': '1.0 MB',
  }
  expect(setup().lines).toEqual([['info', 'enabled backend quota', fields]])
  const { lines } = setup({ quotaBytes: Number.POSITIVE_INFINITY })
  expect(lines).toEqual([['info', 'disabled backend quota', { 'quota-name': 'v3-applier' }]])
})

test('logs elected, changed and lost leaders', () => {
  const { lines, events } = setup()
  events.leaderChanged(NO_MEMBER, memberId(1n), term(2))
  events.leaderChanged(memberId(1n), memberId(0xabcn), term(3))
  events.leaderChanged(memberId(0xabcn), NO_MEMBER, term(3))
  expect(lines.slice(1).map(([, message]) => message)).toEqual([
    'raft.node: abc elected leader 1 at term 2',
    'raft.node: abc changed leader from 1 to abc at term 3',
    'raft.node: abc lost leader abc at term 3',
  ])
})

test('logs a cluster version from a snapshot once', () => {
  const { lines, events } = setup()
  events.clusterVersionRestored(undefined, undefined)
  const version = { major: 3, minor: 5, patch: 0, preRelease: '' }
  events.clusterVersionRestored(undefined, version)
  events.clusterVersionRestored(version, version)
  expect(lines.slice(1)).toEqual([
    ['info', 'enabled capabilities for version', { 'cluster-version': '3.5' }],
  ])
})

test('logs alarms, compactions and slow requests', () => {
  const { lines, events } = setup()
  events.alarmApplied({ action: 'ACTIVATE', alarm: 'NOSPACE', memberID: memberId(0xb7n) })
  events.alarmApplied({ action: 'GET', alarm: 'NONE', memberID: NO_MEMBER })
  events.alarmApplied({ action: 'DEACTIVATE', alarm: 'NOSPACE', memberID: memberId(0xb7n) })
  events.compacted(revision(5), 0.25, { sizeBytes: 20_480, inUseBytes: 16_384 }, 77)
  const request = PutRequest.decode(PutRequest.encode({ key: Buffer.from('a') }))
  const header = { ID: requestId(9n), username: '', authRevision: 0 }
  const entry = { kind: 'v3', id: requestId(9n), header, operation: 'put', request } as const
  events.slowApply(entry, { kind: 'failed', code: 'NO_SPACE' }, 150.5)
  events.slowApply(entry, { kind: 'applied', response: {}, revision: revision(7) }, 150.5)
  events.failedApply(entry, { kind: 'failed', code: 'NO_SPACE' }, 0.5)
  const slow = { took: '150.5ms', 'expected-duration': '100ms', prefix: '' }
  expect(lines.slice(1)).toEqual([
    ['warn', 'alarm raised', { alarm: 'NOSPACE', from: 'b7' }],
    ['warn', 'alarm disarmed', { alarm: 'NOSPACE', from: 'b7' }],
    [
      'info',
      'finished scheduled compaction',
      {
        'compact-revision': 5,
        took: '250µs',
        hash: 77,
        'current-db-size-bytes': 20_480,
        'current-db-size': '20 kB',
        'current-db-size-in-use-bytes': 16_384,
        'current-db-size-in-use': '16 kB',
      },
    ],
    [
      'warn',
      'apply request took too long',
      {
        ...slow,
        request: 'header:<ID:9 > put:<key:"a" > ',
        response: '',
        error: 'etcdserver: mvcc: database space exceeded',
      },
    ],
    [
      'warn',
      'apply request took too long',
      { ...slow, request: 'header:<ID:9 > put:<key:"a" > ', response: 'size:4' },
    ],
    [
      'warn',
      'failed to apply request',
      {
        took: '500µs',
        request: 'header:<ID:9 > put:<key:"a" > ',
        response: '',
        error: 'etcdserver: mvcc: database space exceeded',
      },
    ],
  ])
})

test('logs a slow range with its keys', () => {
  const { lines, events } = setup()
  const request = RangeRequest.decode(RangeRequest.encode({ key: Buffer.from('gone'), limit: 3 }))
  events.slowRange(request, { key: 'a\xe9', end: 'b' }, 250, 'size:4')
  expect(lines[1]).toEqual([
    'warn',
    'apply request took too long',
    {
      took: '250ms',
      'expected-duration': '100ms',
      prefix: 'read-only range ',
      request: 'key:"a\\351" range_end:"b" limit:3 ',
      response: 'size:4',
    },
  ])
})

test('logs the space that a defragmentation reclaimed', () => {
  const { lines, events } = setup()
  const before = { sizeBytes: 20_000, inUseBytes: 12_000 }
  events.defragmenting(before)
  events.defragmented(before, { sizeBytes: 12_000, inUseBytes: 12_000 }, 7.5)
  expect(lines.slice(1).map(([, message]) => message)).toEqual([
    'defragmenting',
    'finished defragmenting directory',
  ])
  expect(lines[2]?.[2]).toMatchObject({ 'current-db-size-bytes-diff': -8000, took: '7.5ms' })
})
