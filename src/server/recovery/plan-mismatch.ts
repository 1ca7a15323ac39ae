/**
 * Plans for a backend and a WAL from different points in time, as in a copy of a running member.
 * Unless the backend is between the snapshot and the end of the WAL, entries would be lost or
 * applied twice.
 */

import { term } from '../../base/ids.js'
import type { BackendPosition } from '../../member/compose/backend-position.js'
import { LIVE } from '../../store/backend/engine-names.js'
import { adviceFor, UNPACK_AGAIN, votersOf } from './advice.js'
import { memberPath } from './data-location.js'
import { type Findings, hasOnlyImportedDatabase, isOverlaid, reachedIndex } from './findings.js'
import type { IntactWal } from './inspect-wal.js'
import { membershipIn } from './known-members.js'
import { type Failure, fail, type Plan, type PlanSettings, repair, warn } from './repairs.js'

/** A readable WAL, and the position that the backend has after its own repairs. */
export interface Comparison {
  readonly findings: Findings
  readonly settings: PlanSettings
  readonly wal: IntactWal
  readonly position: BackendPosition
}

/** No repairs if the two match. */
export function planMismatch(compared: Comparison): Plan {
  const { findings, settings, wal, position } = compared
  const applied = Math.max(reachedIndex(findings), position.index)
  const plan = position.index < wal.record.index ? planBackendBehind(compared) : repair()
  if (applied <= wal.lastIndex || plan.kind === 'fail') return plan
  const lastTerm = (wal.entries.at(-1) ?? wal.record).term
  const isAhead = position.index > wal.lastIndex
  // A later entry with an earlier term belongs to a different history.
  const isOtherHistory = isAhead && position.term !== 0 && position.term < lastTerm
  // --force-new-cluster leaves the other members, and needs only a backend that the WAL continues.
  const isUsable = findings.backend.kind === 'engine' && !isAhead
  const mayLoseEnd = isOnlyMember(compared) || (settings.forceNewCluster && isUsable)
  if (!mayLoseEnd || isOtherHistory || hasOnlyImportedDatabase(findings))
    return shortWalFailure(compared)
  const warning = warn(
    isOverlaid(findings) && !isAhead
      ? 'an older copy was unpacked over this data directory; serving the state of that copy'
      : 'the WAL ends before the backend, as in a copy of a running member; resuming from the ' +
          'backend. Writes after backend-index, and v2 writes after last-wal-index, are not in ' +
          'this data directory. If it is no copy, WAL files were lost: check the disk',
    {
      'last-wal-index': wal.lastIndex,
      'backend-index': Math.max(position.index, wal.lastIndex),
      'last-applied-index': applied,
    },
  )
  if (!isAhead) return repair(warning, ...plan.repairs)
  const at = { ...position, term: term(position.term || Math.max(wal.hardState.term, lastTerm)) }
  return repair(warning, { kind: 'snapshot-backend', at, keepsV2: true })
}

/** The error for a WAL that ends before an entry that the member has applied. */
export function shortWalFailure({ findings, settings, wal, position }: Comparison): Failure {
  const { progress } = findings
  const applied = Math.max(reachedIndex(findings), position.index)
  const proof =
    applied > position.index && applied === progress?.index
      ? `${progress.path} shows that entry ${applied} was applied`
      : `the store has applied entry ${applied}`
  const problem =
    `wal: the log ends at entry ${wal.lastIndex}, but ${proof}: ` +
    'WAL files are missing or corrupt, or this directory was copied while the member was ' +
    'running, or an older copy was unpacked over it (if that was done on all members, ' +
    `${UNPACK_AGAIN})`
  return fail('WAL_BEHIND', problem, adviceFor(findings, settings))
}

/**
 * Only such a member may continue without the end of its WAL. With other members, that end may
 * hold votes, and entries that were acknowledged to a leader and not applied yet.
 */
function isOnlyMember({ settings, wal, position }: Comparison): boolean {
  const isOnly = (ids: readonly bigint[]): boolean => ids.length === 1 && ids[0] === wal.id
  const isOnlyVoter = settings.forceNewCluster || isOnly(votersOf(wal))
  return isOnlyVoter && isOnly(position.membership.members.map(({ id }) => id))
}

function planBackendBehind(compared: Comparison): Plan {
  const { findings, wal, position } = compared
  if (findings.catchUp === undefined)
    return isOfEtcd2(compared) ? repair() : behindFailure(compared)
  return repair(
    warn('the backend is older than the snapshot; applying the missing entries from the WAL', {
      'backend-index': position.index,
      'snapshot-index': wal.record.index,
    }),
    { kind: 'roll-forward', from: position, entries: findings.catchUp },
  )
}

/** The error for a backend that the WAL cannot bring up to its snapshot. */
function behindFailure({ findings, settings, wal, position }: Comparison): Plan {
  const { backend } = findings
  const advice = adviceFor(findings, settings)
  const mismatch =
    `database file (leveldb index ${position.index}) does not match with snapshot ` +
    `(index ${wal.record.index})`
  if (backend.kind === 'missing')
    return fail('BACKEND_MISSING', `${mismatch}: ${memberPath(findings, LIVE)} is missing`, advice)
  if (backend.kind === 'engine' && backend.damage !== undefined)
    return fail('BACKEND_CORRUPT', backend.damage, advice)
  return fail('BACKEND_BEHIND', `${mismatch}: files of the store are missing or damaged`, advice)
}

/** A cluster of etcd 2.x had no backend, or one that does not record its position. */
function isOfEtcd2({ findings: { backend }, wal, position }: Comparison): boolean {
  const version = membershipIn(wal.snapshot)?.version
  if (version !== undefined) return version.major < 3
  // A snapshot from a restore, or from just after bootstrap, has no cluster version either. Its
  // record has a ConfState since etcd 3.5, and always in this server's WALs.
  const wasCut = backend.kind === 'engine' && backend.wasCut
  return position.index === 0 && !wasCut && wal.record.confState === undefined
}
