/** What a plan consists of. */
import type { LogIndex } from '../../base/ids.js'
import type { BackendPosition } from '../../member/compose/backend-position.js'
import type { LogFields } from '../../ports/log.js'
import type { Entry, Snapshot } from '../../wire/raftpb.js'
import type { RescueConfig } from './advice.js'
import type { FileRepair } from './file-repairs.js'
import type { RecoveryFailure } from './recovery-error.js'

/** After a crash during or after any repair, a new inspection leads to the rest of the plan. */
export type Repair =
  | Readonly<{ kind: 'warn'; message: string; fields?: LogFields }>
  /** `engine` names the LevelDB directory whose own files these are. */
  | Readonly<{ kind: 'repair-files'; files: readonly FileRepair[]; engine?: string }>
  /** Builds the backend from a database file, which stays. */
  | Readonly<{ kind: 'import-database'; path: string; indexMax: LogIndex | undefined }>
  /** Makes a received or imported backend the live one, in the current data format. */
  | Readonly<{ kind: 'install-backend' }>
  /** Deletes a backend that this member never acknowledged. */
  | Readonly<{ kind: 'discard-backend'; name: string }>
  | Readonly<{ kind: 'write-snapshot-file'; snapshot: Snapshot }>
  /** Applies the entries between the backend and the WAL's snapshot. */
  | Readonly<{ kind: 'roll-forward'; from: BackendPosition; entries: readonly Entry[] }>
  /** Records a snapshot of the backend, so that the WAL continues from there. Must come last. */
  | Readonly<{ kind: 'snapshot-backend'; at: BackendPosition; keepsV2: boolean }>

export type Failure = RecoveryFailure & { readonly kind: 'fail' }
export type Plan = Readonly<{ kind: 'repair'; repairs: readonly Repair[] }> | Failure

/** The flags that a plan depends on. */
export interface PlanSettings extends RescueConfig {
  readonly enableV2: boolean
  readonly forceNewCluster: boolean
  /** Whether the member would bootstrap a new cluster on an empty WAL without asking its peers. */
  readonly bootstraps: boolean
  /** Absent unless the member may repair itself. */
  readonly selfRepair?: SelfRepairSettings | undefined
}

export interface SelfRepairSettings {
  /** Whether the member has `--join`. */
  readonly joins: boolean
  /** `--backup-dir`, if any. */
  readonly backupLocation?: string | undefined
  readonly nowMs: number
}

export const repair = (...repairs: readonly Repair[]): Plan => ({ kind: 'repair', repairs })

export const warn = (message: string, fields: LogFields = {}): Repair => ({
  kind: 'warn',
  message,
  fields,
})

export const fail = (
  code: Failure['code'],
  problem: string,
  advice: Failure['advice'],
): Failure => ({ kind: 'fail', code, problem, advice })
