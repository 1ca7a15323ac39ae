/** What a plan consists of, and the rules that every plan obeys. */
import type { LogIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { BackendPosition } from '../../member/compose/backend-position.js'
import type { LogFields } from '../../ports/log.js'
import type { Entry, Snapshot } from '../../wire/raftpb.js'
import type { RescueConfig } from './advice.js'
import type { FileRepair } from './file-repairs.js'
import type { Findings } from './findings.js'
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
  /** Records a snapshot with the v2 store of a database file, before that file is imported. */
  | Readonly<{ kind: 'snapshot-database'; path: string; at: BackendPosition }>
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

/** Throws InvariantViolation unless the repairs are in a safe order and let the member start. */
export function assertPlanRules(
  repairs: readonly Repair[],
  findings: Findings,
  { forceNewCluster }: Pick<PlanSettings, 'forceNewCluster'>,
): void {
  const { backend, expendable, wal } = findings
  const kinds = repairs.map(({ kind }) => kind)
  const opensBackend = ({ kind }: Repair): boolean =>
    kind === 'install-backend' || kind === 'roll-forward' || kind === 'snapshot-backend'
  let appliedIndex: number = 'position' in backend ? backend.position.index : 0
  for (const [at, step] of repairs.entries()) {
    const earlier = repairs.slice(0, at)
    if (step.kind === 'warn') continue
    if (step.kind !== 'repair-files')
      invariant(wal.kind === 'intact', 'a backend or a snapshot is repaired only with its WAL')
    if (step.kind === 'snapshot-backend')
      invariant(at === repairs.length - 1, 'a snapshot of the backend comes last')
    if (step.kind === 'import-database')
      invariant(kinds[at + 1] === 'install-backend', 'an imported backend is installed')
    if (step.kind === 'discard-backend') {
      const isInUse = backend.kind === 'engine' && backend.name === step.name
      invariant(!isInUse, 'the backend that the member starts from is never deleted')
    }
    if (step.kind === 'roll-forward') {
      for (const { index } of step.entries)
        invariant(index === ++appliedIndex, 'a backend is rolled forward without a gap')
    }
    if (step.kind !== 'repair-files') continue
    if (step.engine !== undefined)
      invariant(!earlier.some(opensBackend), "LevelDB's files are repaired before it opens them")
    else if (backend.kind === 'engine' && step.files === backend.segmentRepairs) {
      const areLogsCut = earlier.some((one) => one.kind === 'repair-files' && one.engine)
      invariant(!areLogsCut, 'segments are repaired before the logs are cut')
    } else if (step.files.some(({ kind }) => kind === 'remove')) {
      const isRedundant = step.files.every(({ path }) => expendable?.paths.includes(path))
      invariant(isRedundant, 'only redundant files are deleted')
      invariant(!earlier.some(opensBackend), 'space is freed before the backend needs it')
    }
  }
  invariant(wal.kind !== 'corrupt' && backend.kind !== 'corrupt', 'corrupt data never starts')
  if (wal.kind === 'missing') {
    invariant(backend.kind === 'missing', 'a backend never starts without its WAL')
    return
  }
  if (kinds.includes('snapshot-backend') || kinds.includes('snapshot-database')) return
  invariant(!wal.isSnapshotLost, 'a lost snapshot is replaced')
  // The index of such a database file is lowered on import.
  const isRenumbered = forceNewCluster && backend.kind === 'database'
  invariant(appliedIndex <= wal.lastIndex || isRenumbered, 'the WAL reaches the backend')
  if (kinds.includes('roll-forward'))
    invariant(appliedIndex === wal.record.index, 'a backend is rolled forward to the snapshot')
}
