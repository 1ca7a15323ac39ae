/** What the inspection of a data directory hands to the plan. */

import type { WalPosition } from '../../store/wal/replay.js'
import type { Entry } from '../../wire/raftpb.js'
import type { FormatProblem } from '../datadir/format-version.js'
import type { DataPaths } from './data-location.js'
import type { BackendFindings } from './inspect-backend.js'
import type { Expendable } from './inspect-space.js'
import type { WalFindings } from './inspect-wal.js'
import type { RepairRecord } from './repair-history.js'

/** A proven way to build the backend again with every write. */
export interface Rebuild {
  /** The database file that the WAL continues; undefined if the WAL has every change. */
  readonly database: string | undefined
  /** What must be out of the way first. */
  readonly paths: readonly string[]
}

/** Damage that a running member found, and that an inspection would not. */
export interface LateDamage {
  readonly part: 'backend' | 'wal'
  readonly problem: string
}

export interface Findings extends DataPaths {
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
  /** Received backends that no snapshot record refers to yet, and that are corrupt. */
  readonly corruptStaged: readonly string[]
  /** What to delete first; undefined unless the disk is low on space. */
  readonly expendable?: Expendable | undefined
  /** The entries from the backend to the WAL's snapshot, if it is behind and the WAL has them. */
  readonly catchUp: readonly Entry[] | undefined
  /** Looked for only if the backend is missing, corrupt or behind. */
  readonly rebuild: Rebuild | undefined
  /**
   * If a restored `member/` was copied over an older one: what remains of the older one. Empty if
   * no removal helps, because the restored WAL is not the one in `--wal-dir`.
   */
  readonly stalePaths: readonly string[] | undefined
}
