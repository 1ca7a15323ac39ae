/** Decides whether a member can repair by itself what keeps it from starting. Pure. */

import { shellWord } from '../../base/format/shell-word.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import { urlTexts } from '../../config/urls/server-url.js'
import type { Membership } from '../../core/membership/membership.js'
import { IMPORTED_DATABASE, LIVE } from '../../store/backend/engine-names.js'
import { STORE_FORMAT_NAME } from '../datadir/format-version.js'
import { localAdvice, votersOf } from './advice.js'
import { memberPath } from './data-location.js'
import { type Findings, hasOnlyImportedDatabase, reachedIndex } from './findings.js'
import { knownMembership } from './known-members.js'
import { countRecentRepairs, REPAIRS_FILE, REPAIRS_PER_DAY_MAX } from './repair-history.js'
import { type Failure, fail, type PlanSettings, type SelfRepairSettings } from './repairs.js'

/** After one of these, the directory is inspected again. */
export type SelfRepair =
  /** Votes and acknowledges entries until a peer has sent its backend. */
  | Readonly<{ kind: 'fetch-backend'; membership: Membership }>
  /** Sets files aside that the next plan builds again without loss. */
  | Readonly<{ kind: 'rebuild'; paths: readonly string[] }>
  /** Restores the backend from the member's own backups, if the WAL continues them. */
  | Readonly<{ kind: 'restore-backend'; location: string }>
  /** Sets the whole member aside once the cluster can replace it, and joins under a new id. */
  | Readonly<{ kind: 'replace-member'; membership: Membership }>

/** A plan that imports `imported.db` again replaces a lost backend, which is a self-repair. */
export function lostBackendFailure(findings: Findings): Failure | undefined {
  if (!hasOnlyImportedDatabase(findings)) return undefined
  const text =
    'start once with --auto-repair=true; the backend is rebuilt from ' +
    `${memberPath(findings, IMPORTED_DATABASE)} and the WAL`
  const advice = { action: 'enable-repair', paths: [], text } as const
  return fail('BACKEND_MISSING', `${memberPath(findings, LIVE)} is missing`, advice)
}

/** Returns a failure, with better advice if there is any, if the member cannot repair itself. */
export function planSelfRepair(
  failure: Failure,
  findings: Findings,
  settings: PlanSettings,
): SelfRepair | Failure {
  const { selfRepair } = settings
  const isImport = failure.advice.action === 'enable-repair'
  if (selfRepair === undefined || (settings.forceNewCluster && !isImport)) return failure
  const repair: SelfRepair | undefined = isImport
    ? { kind: 'rebuild', paths: [] }
    : repairOf(failure, findings, selfRepair)
  if (repair === undefined) return failure
  if (repair.kind !== 'replace-member' && failure.code !== 'FORMAT_CORRUPT') {
    const { wal } = findings
    const isComplete = wal.kind === 'intact' && reachedIndex(findings) <= wal.lastIndex
    invariant(isComplete, 'a member keeps its id only with a WAL that has every applied entry')
  }
  if (repair.kind === 'replace-member' && !selfRepair.joins)
    return withJoinAdvice(failure, repair.membership, settings)
  const count = countRecentRepairs(findings.repairs, selfRepair.nowMs)
  if (count < REPAIRS_PER_DAY_MAX) return repair
  const text =
    `this member was already repaired ${count} times within a day, so its disk is probably ` +
    'failing: replace the disk, then replace the member. To allow more repairs on this disk, ' +
    `delete ${memberPath(findings, REPAIRS_FILE)}`
  return fail('TOO_MANY_REPAIRS', failure.problem, { action: 'replace-disk', paths: [], text })
}

function repairOf(
  { advice, code }: Failure,
  findings: Findings,
  settings: SelfRepairSettings,
): SelfRepair | undefined {
  const replacement = (): SelfRepair | undefined =>
    advice.action === 'replace-member'
      ? { kind: 'replace-member', membership: knownMembership(findings) }
      : undefined
  switch (code) {
    case 'FORMAT_CORRUPT':
      return { kind: 'rebuild', paths: advice.paths }
    case 'BACKEND_CORRUPT':
    case 'BACKEND_MISSING':
    case 'BACKEND_BEHIND':
    case 'SNAPSHOT_MISSING':
      return isWalTrusted(findings) ? backendRepair(findings, settings) : replacement()
    case 'WAL_CORRUPT':
    case 'WAL_MISSING':
    case 'WAL_BEHIND':
      return replacement()
    case 'IN_USE':
    case 'READ_FAILED':
    case 'VERSION_TOO_NEW':
    case 'WAL_DIVERGED':
    case 'WAL_STALE':
    case 'BACKEND_STALE':
    case 'NO_VOTER':
    case 'TOO_MANY_REPAIRS':
      return undefined
    default:
      return exhaustive(code)
  }
}

/** Without a backend to compare it with, a hole in the WAL may hide acknowledged entries. */
function isWalTrusted(findings: Findings): boolean {
  const { wal } = findings
  return wal.kind === 'intact' && wal.hole === undefined && reachedIndex(findings) <= wal.lastIndex
}

function backendRepair(
  findings: Findings,
  { backupLocation }: SelfRepairSettings,
): SelfRepair | undefined {
  const { wal } = findings
  if (wal.kind !== 'intact') return undefined
  const membership = knownMembership(findings)
  const hasPeers = membership.memberIds().some((id) => id !== wal.id)
  const hasOtherVoters = hasPeers && votersOf(wal).some((id) => id !== wal.id)
  const { action, paths } = localAdvice(findings, findings)
  if (action === 'move-away' && !hasOtherVoters && !mayLackImportedKeys(findings))
    return { kind: 'rebuild', paths }
  if (hasPeers) return { kind: 'fetch-backend', membership }
  if (backupLocation === undefined || wal.isSnapshotLost) return undefined
  return { kind: 'restore-backend', location: backupLocation }
}

/** A database of etcd can have keys that are in no WAL entry, as after `etcdctl migrate`. */
function mayLackImportedKeys({ names, rebuild }: Findings): boolean {
  if (rebuild?.database !== undefined) return false
  const hasRunHere = names.some((name) => name === STORE_FORMAT_NAME || name.startsWith(LIVE))
  return !hasRunHere || names.some((name) => name.startsWith(IMPORTED_DATABASE))
}

function withJoinAdvice(failure: Failure, membership: Membership, settings: PlanSettings): Failure {
  const ownUrls = urlTexts(settings.initialAdvertisePeerUrls ?? [])
  const urls = membership
    .members()
    .filter(({ peerUrls }) => !peerUrls.some((url) => ownUrls.includes(url)))
    .flatMap(({ peerUrls }) => peerUrls.slice(0, 1))
  if (urls.length === 0) return failure
  const text =
    `start etcd again with the same flags and ${shellWord(`--join=${urls.join(',')}`)}: the ` +
    `member then sets its data aside and joins under a new id. Or ${failure.advice.text}`
  return { ...failure, advice: { ...failure.advice, text } }
}
