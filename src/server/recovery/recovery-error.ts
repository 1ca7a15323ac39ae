/** Why a data directory cannot be used. docs/reference/startup-errors.md explains each code. */
export const RECOVERY_CODES = [
  'IN_USE',
  'READ_FAILED',
  'FORMAT_CORRUPT',
  'VERSION_TOO_NEW',
  'WAL_MISSING',
  'WAL_CORRUPT',
  'WAL_BEHIND',
  'WAL_DIVERGED',
  'WAL_STALE',
  'SNAPSHOT_MISSING',
  'BACKEND_MISSING',
  'BACKEND_CORRUPT',
  'BACKEND_BEHIND',
  'BACKEND_STALE',
  'NO_VOTER',
  'TOO_MANY_REPAIRS',
] as const
type RecoveryCode = (typeof RECOVERY_CODES)[number]

/** What the operator can be told to do. The same page says what each action promises. */
export const ADVICE_ACTIONS = [
  'move-away',
  'enable-repair',
  'disable-v2',
  'replace-member',
  'rescue',
  'restore-backup',
  'upgrade',
  'stop-process',
  'replace-disk',
  'check-disk',
] as const

export interface Advice {
  readonly action: (typeof ADVICE_ACTIONS)[number]
  /** For `move-away`, the files and directories to move out of the data directory. */
  readonly paths: readonly string[]
  readonly text: string
}

export interface RecoveryFailure {
  readonly code: RecoveryCode
  /** What is wrong, and in which file. Begins with etcd's message where etcd has one. */
  readonly problem: string
  readonly advice: Advice
}

/** A data directory cannot be used. Match on `code` and `advice.action`. */
export class RecoveryError extends Error {
  override readonly name = 'RecoveryError'
  readonly code: RecoveryCode
  readonly advice: Advice

  constructor({ code, problem, advice }: RecoveryFailure, options?: ErrorOptions) {
    super(`${problem}; ${advice.text} [${code}]`, options)
    this.code = code
    this.advice = advice
  }

  /** The code and the advice for programs that read the server log. */
  get logFields(): Readonly<Record<string, string | readonly string[]>> {
    return { code: this.code, advice: this.advice.action, paths: this.advice.paths }
  }
}
