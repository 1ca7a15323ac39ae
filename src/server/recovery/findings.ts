/** What the inspection of a data directory hands to the plan. */

import type { Rollback } from '../../core/raft/rollback.js'
import { IMPORTED_DATABASE } from '../../store/backend/engine-names.js'
import type { WalPosition } from '../../store/wal/replay.js'
import type { Entry } from '../../wire/raftpb.js'
import type { FormatProblem } from '../datadir/format-version.js'
import type { RollbackFindings } from '../datadir/rollback-marker.js'
import { type DataPaths, memberPath } from './data-location.js'
import type { BackendFindings } from './inspect-backend.js'
import type { Expendable } from './inspect-space.js'
import type { WalFindings } from './inspect-wal.js'
import type { RepairRecord } from './repair-history.js'

/** A proven way to build the backend again with every write. */
export interface Rebuild {
  /**
   * The database file from which the WAL continues; undefined if the WAL alone has every change.
   */
  readonly database: string | undefined
  /** The files and directories that must be set aside first. */
  readonly paths: readonly string[]
}

/** Damage that a running member found, and that an inspection would not. */
export interface LateDamage {
  readonly part: 'backend' | 'wal'
  readonly problem: string
  /** The segment file whose read failed. The damage counts only if reading it fails again. */
  readonly segment?: string | undefined
}

/** An entry that the member had applied, and the file or directory that shows it. */
export interface Progress {
  readonly index: number
  readonly path: string
}

export interface Findings extends DataPaths, RollbackFindings {
  readonly format: FormatProblem | undefined
  readonly wal: WalFindings
  readonly backend: BackendFindings
  /** The consistent index of `member/snap/db`, if that file exists and has one. */
  readonly databaseIndex: number | undefined
  /** The automatic repairs so far. */
  readonly repairs: readonly RepairRecord[]
  /** The names in `member/`. */
  readonly names: readonly string[]
  /** The position in the name of the newest snapshot file. */
  readonly newestSnapshot: WalPosition | undefined
  /** The paths of the snapshot files that are newer than the end of an intact WAL. */
  readonly laterSnapshots: readonly string[]
  /** How far the member had come, according to files other than the WAL and an intact backend. */
  readonly progress: Progress | undefined
  /** Received backends that no snapshot record refers to yet, and that are corrupt. */
  readonly corruptStaged: readonly string[]
  /** What to delete first; undefined unless the disk is low on space. */
  readonly expendable?: Expendable | undefined
  /**
   * The entries between the backend and the WAL's snapshot, if the backend is behind that snapshot
   * and the WAL has them.
   */
  readonly catchUp: readonly Entry[] | undefined
  /**
   * How to rebuild the backend. It is determined only if the backend is missing, corrupt or behind.
   */
  readonly rebuild: Rebuild | undefined
  /**
   * If a restored `member/` was copied over an older one: what remains of the older one. Empty if
   * no removal helps, because the restored WAL is not the one in `--wal-dir`.
   */
  readonly stalePaths: readonly string[] | undefined
}

type BackendOf = Pick<Findings, 'backend' | 'dataDir'>

/** Whether the backend is gone, and the database file that it once was imported from remains. */
export const hasOnlyImportedDatabase = ({ backend, dataDir }: BackendOf): boolean =>
  backend.kind === 'database' && backend.path === memberPath({ dataDir }, IMPORTED_DATABASE)

/** Whether this is the first start on a directory of etcd, or on a restored one. */
export const importsNewDatabase = (findings: BackendOf): boolean =>
  findings.backend.kind === 'database' && !hasOnlyImportedDatabase(findings)

/** The last entry that the member is known to have applied. A WAL that ends earlier is damaged. */
export const reachedIndex = ({ backend, progress }: Findings): number =>
  Math.max(backend.kind === 'engine' ? backend.newestIndex : 0, progress?.index ?? 0)

/** Whether an older copy of the backend was unpacked over a newer one. */
export const isOverlaid = ({ backend }: Findings): boolean =>
  backend.kind === 'engine' && backend.isOverlaid === true

type Forcing = Readonly<{ forceNewCluster: boolean }>

/** A restore and --force-new-cluster begin a new cluster, to which nothing was acknowledged. */
export const beginsNewCluster = (findings: Findings, { forceNewCluster }: Forcing): boolean =>
  forceNewCluster || importsNewDatabase(findings)

/** The rollback that must restrict this member's vote, because its WAL has no later term. */
export function pendingRollback(findings: Findings, settings: Forcing): Rollback | undefined {
  const { rollback, wal } = findings
  if (wal.kind !== 'intact' || beginsNewCluster(findings, settings)) return undefined
  return rollback && (wal.entries.at(-1) ?? wal.record).term <= rollback.term ? rollback : undefined
}
