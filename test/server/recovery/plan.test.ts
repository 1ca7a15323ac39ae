// Goal: each combination of findings gets the right repairs, or the right code and advice. Method: a table. The default
// is a single member whose snapshot is at entry 10, whose backend is at 15, and whose WAL ends at 20.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { clusterId, logIndex, memberId, term } from '../../../src/base/ids.js'
import {
  type BackendPosition,
  snapshotOfBackend,
} from '../../../src/member/compose/backend-position.js'
import { setAside } from '../../../src/server/recovery/file-repairs.js'
import type { Findings } from '../../../src/server/recovery/findings.js'
import type { EngineFindings } from '../../../src/server/recovery/inspect-backend.js'
import type { IntactWal } from '../../../src/server/recovery/inspect-wal.js'
import { planRecovery } from '../../../src/server/recovery/plan.js'
import { planSelfRepair } from '../../../src/server/recovery/plan-self-repair.js'
import { ADVICE_ACTIONS, RECOVERY_CODES } from '../../../src/server/recovery/recovery-error.js'
import {
  assertPlanRules,
  type PlanSettings,
  type Repair,
} from '../../../src/server/recovery/repairs.js'
import { stagedName } from '../../../src/store/backend/engine-names.js'
import { ConfChange, Entry } from '../../../src/wire/raftpb.js'

function at(index: number, voters = 1, [major, minor] = [3, 7]): BackendPosition {
  const members = Array.from({ length: voters }, (_, n) => ({
    id: memberId(BigInt(n + 1)),
    name: `m${n}`,
    peerUrls: [`http://m${n}:1`],
    clientUrls: [],
    isLearner: false,
  }))
  const version = major === 0 ? undefined : { major, minor, patch: 0, preRelease: '' }
  return {
    index: logIndex(index),
    term: term(2),
    membership: { members, removed: [], version },
    confState: undefined,
  }
}

function wal(changes: Partial<IntactWal> = {}, from = at(10)): IntactWal {
  const snapshot = snapshotOfBackend(from)
  return {
    kind: 'intact',
    id: memberId(1n),
    clusterId: clusterId(1n),
    record: snapshot.metadata,
    snapshot,
    isSnapshotLost: false,
    corruptSnapshots: [],
    hardState: { term: term(2), vote: memberId(1n), commit: logIndex(20) },
    entries: Array.from({ length: 10 }, (_, n) =>
      Entry.create({ index: logIndex(11 + n), term: term(2) }),
    ),
    lastIndex: logIndex(20),
    hole: undefined,
    replay: {} as IntactWal['replay'],
    ...changes,
  }
}

const engine = (
  position: BackendPosition,
  changes: Partial<EngineFindings> = {},
): EngineFindings => ({
  kind: 'engine',
  name: 'leveldb',
  position,
  damage: undefined,
  newestIndex: position.index,
  wasCut: false,
  segmentRepairs: [],
  levelRepairs: [],
  unmigrated: undefined,
  ...changes,
})

const rolledBack = (position: BackendPosition, newest = 18): EngineFindings =>
  engine(position, {
    damage: 'cut',
    newestIndex: logIndex(newest),
    segmentRepairs: [setAside('segment')],
    levelRepairs: [setAside('log')],
  })

const database = (index: number) =>
  ({ kind: 'database', path: 'd/member/snap/db', position: at(index) }) as const

const MISSING = { kind: 'missing' } as const
const CORRUPT = { kind: 'corrupt', problem: 'bad checksum' } as const
const [OF_TWO, OF_THREE] = [wal({}, at(10, 2)), wal({}, at(10, 3))]
const LOST = wal({ snapshot: undefined, isSnapshotLost: true })
const UNVERSIONED = wal({}, at(10, 1, [0, 0]))
const BEFORE_35 = { ...UNVERSIONED, record: { ...UNVERSIONED.record, confState: undefined } }
const REMOVAL = Entry.create({
  type: 'EntryConfChange',
  index: logIndex(20),
  data: ConfChange.encode({ type: 'ConfChangeRemoveNode', nodeId: memberId(1n) }),
})
const IMPORT = 'import-database install-backend'
const hole = (laterCommit: number) => ({ location: 'file', laterCommit })
const rebuild = { database: undefined, paths: ['d/member/leveldb'] }
const catchUpFrom = (index: number) =>
  Array.from({ length: 10 - index }, (_, n) => Entry.create({ index: logIndex(index + 1 + n) }))
const progress = { index: 21, path: 'proof' }
const IMPORTED = { ...database(15), path: 'd/member/imported.db' }
const MARKED = { names: ['rolled-back'], rollbackIndex: 21 }
const reportedIn = (ofTerm: number) => ({
  ...MARKED,
  rollback: { index: logIndex(21), term: term(ofTerm), leader: memberId(2n) },
})
const DIVERGED = { names: ['diverged'] }
const format = { path: 'd/member/format', problem: 'bad', isNewer: false }

const DEFAULTS: Findings & PlanSettings = {
  dataDir: 'd',
  walDir: 'd/member/wal',
  format: undefined,
  wal: wal(),
  backend: engine(at(15)),
  databaseIndex: undefined,
  names: [],
  repairs: [],
  newestSnapshot: undefined,
  laterSnapshots: [],
  progress: undefined,
  rollbackIndex: undefined,
  corruptStaged: [],
  catchUp: undefined,
  rebuild: undefined,
  stalePaths: undefined,
  enableV2: true,
  forceNewCluster: false,
  bootstraps: true,
}

test.each<[string, Partial<typeof DEFAULTS>, string]>([
  ['an intact directory', {}, ''],
  ['an empty directory', { wal: MISSING, backend: MISSING }, ''],
  ['a backend at the snapshot', { backend: engine(at(10)) }, ''],
  ['a backend at the end of the WAL', { backend: engine(at(20)) }, ''],
  ['a corrupt format file', { format }, 'FORMAT_CORRUPT move-away'],
  ['a later format', { format: { ...format, isNewer: true } }, 'VERSION_TOO_NEW upgrade'],
  ['a later cluster version', { backend: engine(at(15, 1, [3, 99])) }, 'VERSION_TOO_NEW upgrade'],
  ['a restore over old data', { stalePaths: ['old'], wal: CORRUPT }, 'BACKEND_STALE move-away'],
  ['a restore without --wal-dir', { stalePaths: [] }, 'BACKEND_STALE restore-backup'],
  [
    'a restore with the old WAL',
    { backend: database(1), newestSnapshot: { index: logIndex(1), term: term(1) } },
    'WAL_STALE restore-backup',
  ],
  [
    'only snapshot files',
    { wal: MISSING, backend: MISSING, newestSnapshot: at(10) },
    'WAL_MISSING restore-backup',
  ],
  ['no WAL', { wal: MISSING }, 'WAL_MISSING rescue'],
  ['no WAL, 3 voters', { wal: MISSING, backend: engine(at(15, 3)) }, 'WAL_MISSING replace-member'],
  ['a corrupt WAL', { wal: CORRUPT }, 'WAL_CORRUPT rescue'],
  ['a corrupt WAL alone', { wal: CORRUPT, backend: MISSING }, 'WAL_CORRUPT rescue'],
  ['a hole after the applied entries', { wal: wal({ hole: hole(20) }) }, ''],
  [
    'a hole before them',
    { wal: wal({ hole: hole(20) }), backend: engine(at(21)) },
    'WAL_CORRUPT rescue',
  ],
  ['a hole before a commit', { wal: wal({ hole: hole(21) }) }, 'WAL_CORRUPT rescue'],
  ['a hole before a commit by others', { wal: { ...OF_THREE, hole: hole(21) } }, ''],
  ['a short WAL', { backend: engine(at(21)) }, 'snapshot-backend'],
  [
    'a short WAL of a later term',
    { backend: engine({ ...at(21), term: term(1) }) },
    'WAL_BEHIND rescue',
  ],
  ['a short WAL that has a peer', { wal: OF_TWO, backend: engine(at(21)) }, 'WAL_BEHIND rescue'],
  ['a short WAL, 3 voters', { backend: engine(at(21, 3)) }, 'WAL_BEHIND replace-member'],
  ['a removed last voter', { wal: wal({ entries: [REMOVAL] }) }, 'NO_VOTER rescue'],
  ['a corrupt backend', { backend: CORRUPT }, 'BACKEND_CORRUPT rescue'],
  ['a corrupt backend, whole WAL', { backend: CORRUPT, rebuild }, 'BACKEND_CORRUPT move-away'],
  ['a corrupt backend, 2 voters', { backend: CORRUPT, wal: OF_TWO }, 'BACKEND_CORRUPT rescue'],
  [
    'a corrupt backend, 3 voters',
    { backend: CORRUPT, wal: OF_THREE },
    'BACKEND_CORRUPT replace-member',
  ],
  [
    'a corrupt learner',
    { backend: CORRUPT, wal: wal({ id: memberId(9n) }) },
    'BACKEND_CORRUPT replace-member',
  ],
  ['no backend', { backend: MISSING }, 'BACKEND_MISSING rescue'],
  ['no backend, whole WAL', { backend: MISSING, rebuild }, 'BACKEND_MISSING move-away'],
  ['no backend after a restore', { backend: MISSING, wal: UNVERSIONED }, 'BACKEND_MISSING rescue'],
  ['no backend in etcd 2.3', { backend: MISSING, wal: wal({}, at(10, 1, [2, 3])) }, ''],
  ['no backend in etcd 2.0', { backend: MISSING, wal: BEFORE_35 }, ''],
  [
    'a backend cut to nothing',
    { backend: engine(at(0), { wasCut: true }), wal: BEFORE_35 },
    'BACKEND_BEHIND rescue',
  ],
  ['an old backend', { backend: engine(at(9)) }, 'BACKEND_BEHIND rescue'],
  [
    'an old backend that the WAL reaches',
    { backend: engine(at(9)), catchUp: catchUpFrom(9) },
    'roll-forward',
  ],
  ['a rollback after the snapshot', { backend: rolledBack(at(12)) }, 'segment log'],
  [
    'a rollback within the WAL',
    { backend: rolledBack(at(5)), catchUp: catchUpFrom(5) },
    'segment log roll-forward',
  ],
  ['a rollback beyond the WAL', { backend: rolledBack(at(5)) }, 'BACKEND_CORRUPT rescue'],
  [
    'a rollback that hides a short WAL',
    { backend: rolledBack(at(12, 3), 21), wal: OF_THREE },
    'WAL_BEHIND replace-member',
  ],
  [
    'a rebuild from a short WAL',
    { backend: rolledBack(at(5), 21), rebuild },
    'BACKEND_CORRUPT rescue',
  ],
  [
    'a corrupt backend, short WAL',
    { backend: CORRUPT, rebuild, progress },
    'BACKEND_CORRUPT rescue',
  ],
  ['imported.db and a short WAL', { backend: IMPORTED, progress }, 'WAL_BEHIND rescue'],
  [
    'an old backend and a short WAL, 3 voters',
    { wal: OF_THREE, backend: engine(at(15, 3)), progress },
    'WAL_BEHIND replace-member',
  ],
  [
    'a new cluster from an old backend and a short WAL',
    { wal: OF_THREE, backend: engine(at(15, 3)), progress, forceNewCluster: true },
    '',
  ],
  ['no snapshot and a short WAL', { wal: LOST, enableV2: false, progress }, 'WAL_BEHIND rescue'],
  ['a snapshot file without a record', { laterSnapshots: ['later'] }, 'later'],
  ['a known rollback', { ...MARKED, wal: OF_THREE }, 'WAL_BEHIND replace-member'],
  ['a known rollback to a single member', MARKED, 'WAL_BEHIND rescue'],
  ['a rollback whose leader is known', reportedIn(9), ''],
  ['a rollback before the last term', reportedIn(1), 'd/member/rolled-back'],
  [
    'a new cluster from a diverged log',
    { ...DIVERGED, forceNewCluster: true },
    'd/member/diverged',
  ],
  ['a rollback that was undone', { ...MARKED, rollbackIndex: 20 }, 'd/member/rolled-back'],
  ['a new cluster after a rollback', { ...MARKED, forceNewCluster: true }, 'd/member/rolled-back'],
  [
    'a restore after a rollback',
    { ...MARKED, backend: database(15) },
    `d/member/rolled-back ${IMPORT}`,
  ],
  ['a received backend', { backend: engine(at(10), { name: stagedName(10) }) }, 'install-backend'],
  [
    'a cut received backend',
    { backend: { ...rolledBack(at(10)), name: stagedName(10) } },
    'BACKEND_CORRUPT rescue',
  ],
  ['a corrupt unused backend', { corruptStaged: [stagedName(30)] }, 'discard-backend'],
  ['a database file', { backend: database(15) }, IMPORT],
  [
    'a second database file',
    { backend: database(15), names: ['imported.db'] },
    `d/member/imported.db ${IMPORT}`,
  ],
  ['a renumbered backup', { backend: database(30), forceNewCluster: true }, IMPORT],
  [
    'a corrupt snapshot file with a spare',
    { wal: wal({ corruptSnapshots: [{ path: 'snap', error: '' }], snapshotSource: 'spare' }) },
    'snap write-snapshot-file',
  ],
  ['no snapshot', { wal: LOST }, 'SNAPSHOT_MISSING disable-v2'],
  ['no snapshot and no v2 API', { wal: LOST, enableV2: false }, 'snapshot-backend'],
  ['no snapshot in etcd 3.7', { wal: LOST, databaseIndex: 15 }, 'snapshot-backend'],
  [
    'no snapshot and an old backend',
    { wal: LOST, backend: engine(at(9)) },
    'SNAPSHOT_MISSING rescue',
  ],
])('%s', (_, changes, expected) => {
  const given = { ...DEFAULTS, ...changes }
  const plan = planRecovery(given, given)
  const words =
    plan.kind === 'fail'
      ? [plan.code, plan.advice.action]
      : plan.repairs.flatMap((one) =>
          one.kind === 'repair-files' ? one.files.map(({ path }) => path) : one.kind,
        )
  expect(words.filter((word) => word !== 'warn').join(' ')).toBe(expected)
})

const CUT = rolledBack(at(12))
const SEGMENTS: Repair = { kind: 'repair-files', files: CUT.segmentRepairs }
const LOGS: Repair = { kind: 'repair-files', files: CUT.levelRepairs, engine: 'leveldb' }
const INSTALL: Repair = { kind: 'install-backend' }

test.each<[string, readonly Repair[], Partial<Findings>?]>([
  ['comes last', [{ kind: 'snapshot-backend', at: at(21), keepsV2: true }, INSTALL]],
  ['is installed', [{ kind: 'import-database', path: 'db', indexMax: undefined }]],
  ['is never deleted', [{ kind: 'discard-backend', name: 'leveldb' }]],
  ['without a gap', [{ kind: 'roll-forward', from: at(15), entries: wal().entries }]],
  ['forward to the snapshot', [{ kind: 'roll-forward', from: at(15), entries: [] }]],
  ['before it opens them', [INSTALL, LOGS]],
  ['before the logs are cut', [LOGS, SEGMENTS], { backend: CUT }],
  ['only redundant files', [{ kind: 'repair-files', files: [{ kind: 'remove', path: 'wal' }] }]],
  ['without its WAL', [], { wal: MISSING }],
  ['a lost snapshot is replaced', [], { wal: LOST }],
  ['the WAL reaches the backend', [], { backend: engine(at(21)) }],
])('a plan that breaks the rule "%s" is never applied', (rule, repairs, changes = {}) => {
  expect(() => assertPlanRules(repairs, { ...DEFAULTS, ...changes }, DEFAULTS)).toThrow(rule)
})

const HOUR_MS = 3_600_000
const NOW_MS = 100 * HOUR_MS
const BROKEN = { backend: CORRUPT, names: ['format', 'leveldb'] }
const IN_THREE = { ...BROKEN, wal: OF_THREE }
const JOINS = { selfRepair: { joins: true, nowMs: NOW_MS } }
const repairedAt = (...hoursAgo: number[]) =>
  hoursAgo.map((hours) => ({ timeMs: NOW_MS - hours * HOUR_MS, repair: '', code: '', problem: '' }))

test.each<[string, Partial<typeof DEFAULTS>, string]>([
  ['a corrupt backend in a cluster', IN_THREE, 'fetch-backend'],
  ['a corrupt backend in a cluster of two', { ...BROKEN, wal: OF_TWO, rebuild }, 'fetch-backend'],
  ['a missing backend in a cluster', { wal: OF_THREE, backend: MISSING }, 'fetch-backend'],
  ['a single member with its whole WAL', { ...BROKEN, rebuild }, 'rebuild'],
  ['a single member with a purged WAL', BROKEN, 'BACKEND_CORRUPT'],
  [
    'a single member with backups',
    { ...BROKEN, selfRepair: { joins: false, nowMs: NOW_MS, backupLocation: 'b' } },
    'restore-backend',
  ],
  ["etcd's directory without its database", { backend: MISSING, rebuild }, 'BACKEND_MISSING'],
  [
    'an imported database that is unusable',
    { ...BROKEN, rebuild, names: ['imported.db', 'leveldb'] },
    'BACKEND_CORRUPT',
  ],
  ['a corrupt format file', { format }, 'rebuild'],
  ['a later format', { format: { ...format, isNewer: true } }, 'VERSION_TOO_NEW'],
  ['a restore over old data', { ...IN_THREE, stalePaths: ['old'] }, 'BACKEND_STALE'],
  ['a corrupt WAL', { wal: CORRUPT, backend: engine(at(15, 3)) }, 'WAL_CORRUPT --join'],
  [
    'a corrupt WAL with --join',
    { ...JOINS, wal: CORRUPT, backend: engine(at(15, 3)) },
    'replace-member',
  ],
  [
    'a corrupt WAL of one of two',
    { ...JOINS, wal: CORRUPT, backend: engine(at(15, 2)) },
    'WAL_CORRUPT',
  ],
  ['a corrupt WAL of a single member', { ...JOINS, wal: CORRUPT }, 'WAL_CORRUPT'],
  [
    'a corrupt backend and a hole in the WAL',
    { ...BROKEN, wal: { ...OF_THREE, hole: hole(20) } },
    'BACKEND_CORRUPT --join',
  ],
  [
    'a rollback that hides a short WAL',
    { wal: OF_THREE, backend: rolledBack(at(5, 3), 25) },
    'BACKEND_CORRUPT --join',
  ],
  ['a corrupt backend and a short WAL', { ...IN_THREE, progress }, 'BACKEND_CORRUPT --join'],
  ['a corrupt backend and a known rollback', { ...IN_THREE, ...MARKED }, 'WAL_BEHIND --join'],
  [
    'a corrupt backend and a restricted vote',
    { ...IN_THREE, ...reportedIn(9) },
    'WAL_BEHIND --join',
  ],
  ['a diverged log with --join', { ...IN_THREE, ...JOINS, ...DIVERGED }, 'WAL_DIVERGED'],
  ['a single member with a short WAL', { ...BROKEN, rebuild, progress }, 'BACKEND_CORRUPT'],
  ['a third repair in a day', { ...IN_THREE, repairs: repairedAt(25, 23, 1) }, 'fetch-backend'],
  ['a fourth repair in a day', { ...IN_THREE, repairs: repairedAt(23, 2, 1) }, 'TOO_MANY_REPAIRS'],
  ['--auto-repair=false', { ...IN_THREE, selfRepair: undefined }, 'BACKEND_CORRUPT'],
  ['--force-new-cluster', { ...IN_THREE, forceNewCluster: true }, 'BACKEND_CORRUPT'],
])('self-repair with %s', (_, changes, expected) => {
  const given = { ...DEFAULTS, selfRepair: { joins: false, nowMs: NOW_MS }, ...changes }
  const failure = planRecovery(given, given)
  if (failure.kind !== 'fail') throw new Error('the member can start')
  const plan = planSelfRepair(failure, given, given)
  const hint = plan.kind === 'fail' && plan.advice.text.includes('--join=') ? ' --join' : ''
  expect((plan.kind === 'fail' ? plan.code : plan.kind) + hint).toBe(expected)
})

test('the manual explains every code and every action', () => {
  const page = readFileSync(
    `${import.meta.dirname}/../../../docs/reference/startup-errors.md`,
    'utf8',
  )
  const documented = [...page.matchAll(/^\| `([\w-]+)` \|/gm)].map(([, name]) => name)
  expect(documented).toEqual([...RECOVERY_CODES, ...ADVICE_ACTIONS])
})
