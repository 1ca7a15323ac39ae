/**
 * Points at which a test can make this process panic, sleep or skip a step. Names and language are
 * those of etcd's failpoints. Nothing can be armed before `enableFailpoints`, which is called only
 * if GOFAIL_HTTP or GOFAIL_FAILPOINTS is set. Until then a failpoint costs one boolean check.
 * docs/internals/testing.md describes their use.
 */

import { exhaustive } from '../invariant.js'
import { durationMs, type Modifier, parseTerms, type Term } from './failpoint-terms.js'

export const FAILPOINT_NAMES = [
  'afterCommit',
  'afterStartDBTxn',
  'afterWritebackBuf',
  'applyAfterOpenSnapshot',
  'applyBeforeOpenSnapshot',
  'beforeApplyOneConfChange',
  'beforeApplyOneEntryNormal',
  'beforeCheckpointInLeaseRenew',
  'beforeCommit',
  'beforeLookupWhenForwardLeaseTimeToLive',
  'beforeLookupWhenLeaseTimeToLive',
  'beforeMoveVictims',
  'beforeProgressIfSync',
  'beforeSendWatchResponse',
  'beforeStartDBTxn',
  'beforeSyncWatchers',
  'beforeWritebackBuf',
  'commitAfterPreCommitHook',
  'commitBeforePreCommitHook',
  'compactAfterAcquiredBatchTxLock',
  'compactAfterCommitBatch',
  'compactAfterCommitScheduledCompact',
  'compactAfterSetFinishedCompact',
  'compactBeforeCommitBatch',
  'compactBeforeCommitScheduledCompact',
  'compactBeforeSetFinishedCompact',
  'defragBeforeCopy',
  'defragBeforeRename',
  'defragOpenFileError',
  'defragdbFail',
  'diskNoSpace',
  'migrateBeforeInstall',
  'migrateBeforeSwitch',
  'raftAfterApplySnap',
  'raftAfterSave',
  'raftAfterSaveSnap',
  'raftAfterWALRelease',
  'raftBeforeAdvance',
  'raftBeforeApplySnap',
  'raftBeforeFollowerSend',
  'raftBeforeLeaderSend',
  'raftBeforeSave',
  'raftBeforeSaveSnap',
  'raftBeforeSaveWaitWalSync',
  'raftDropHeartbeat',
  'segmentAfterMerge',
  'segmentBeforeSync',
  'snapDBDirSyncError',
  'snapDBRenameBeforeDirSync',
  'walAfterSync',
  'walBeforeSync',
] as const

export type FailpointName = (typeof FAILPOINT_NAMES)[number]

/** The side effects that failpoints need. The process supplies the real implementations. */
export interface FailpointEffects {
  /** From 0 (inclusive) to 1 (exclusive). */
  random(): number
  /** Blocks the thread for `ms`, or until `isArmed` returns false. */
  sleep(ms: number, isArmed: () => boolean): void
  /** Calls `done` after `ms`. Returns a function that cancels the timer. */
  delay(ms: number, done: () => void): () => void
  /** Exits the process as a Go panic does. */
  panic(message: string): void
  print(line: string): void
}

/** Why a failpoint cannot be set or queried. The messages are gofail's. */
export const failpointErrors = {
  NO_EXIST: 'failpoint: failpoint does not exist',
  DISABLED: 'failpoint: failpoint is disabled',
  BAD_PARSE: 'failpoint: could not parse terms',
} as const

type FailpointProblem = keyof typeof failpointErrors

interface Armed {
  readonly text: string
  readonly terms: readonly Term[]
  /** Number of times a term was executed. */
  count: number
}

const names: ReadonlySet<string> = new Set(FAILPOINT_NAMES)
const armed = new Map<string, Armed>()
/** Non-blocking sleepers by failpoint. They are woken early when it is rearmed or disarmed. */
const sleepersByName = new Map<string, Set<() => void>>()
/** Checked first, so that a failpoint costs nothing more while none is armed. */
export const failpoints = { areArmed: false }
let effects: FailpointEffects | undefined

/** Allows failpoints to be armed. */
export function enableFailpoints(given: FailpointEffects): void {
  effects = given
}

/** Sets the terms of a failpoint. */
export function armFailpoint(name: string, text: string): FailpointProblem | undefined {
  if (!names.has(name)) return 'NO_EXIST'
  const terms = parseTerms(text)
  if (terms === undefined) return 'BAD_PARSE'
  armed.set(name, { text, terms, count: 0 })
  failpoints.areArmed = effects !== undefined
  wake(name)
  return undefined
}

/** Disables a failpoint. */
export function disarmFailpoint(name: string): FailpointProblem | undefined {
  if (!names.has(name)) return 'NO_EXIST'
  if (!armed.delete(name)) return 'DISABLED'
  failpoints.areArmed = effects !== undefined && armed.size > 0
  wake(name)
  return undefined
}

type FailpointStatus =
  | { readonly kind: 'armed'; readonly text: string; readonly count: number }
  | { readonly kind: 'none'; readonly problem: FailpointProblem }

export function failpointStatus(name: string): FailpointStatus {
  if (!names.has(name)) return { kind: 'none', problem: 'NO_EXIST' }
  const found = armed.get(name)
  if (found === undefined) return { kind: 'none', problem: 'DISABLED' }
  return { kind: 'armed', text: found.text, count: found.count }
}

function wake(name: string): void {
  const sleepers = sleepersByName.get(name)
  sleepersByName.delete(name)
  for (const resume of sleepers ?? []) resume()
}

/**
 * Evaluates a failpoint. Returns true if it is armed to return; a caller that supports this then
 * skips its next step.
 */
export function failpoint(name: FailpointName): boolean {
  return failpoints.areArmed && evaluate(name, undefined) === 'return'
}

/** The error message that the failpoint is armed to return with `return("text")`, if any. */
export function failpointText(name: FailpointName): string | undefined {
  if (!failpoints.areArmed) return undefined
  const outcome = evaluate(name, undefined, true)
  return typeof outcome === 'object' ? outcome.text : undefined
}

/**
 * A failpoint for callers that can continue later. Returns true if it sleeps, which does not block
 * the thread. `resume` is then called once, when the sleep ends or the failpoint is disarmed.
 */
export function failpointDefers(name: FailpointName, resume: () => void): boolean {
  return failpoints.areArmed && evaluate(name, resume) === 'deferred'
}

/** Calls `next`, either now or after the failpoint has slept. */
export function passFailpoint(name: FailpointName, next: () => void): void {
  if (!failpointDefers(name, next)) next()
}

type Outcome = 'continue' | 'return' | 'deferred' | { readonly text: string }

function evaluate(
  name: FailpointName,
  resume: (() => void) | undefined,
  takesText = false,
): Outcome {
  const point = armed.get(name)
  const world = effects
  if (point === undefined || world === undefined) return 'continue'
  const term = point.terms.find(({ modifiers }) => modifiers.every((one) => allows(one, world)))
  if (term === undefined) return 'continue'
  point.count++
  const { action, value } = term
  if (action === 'return' && takesText) return { text: String(value ?? '') }
  if (action !== 'sleep') return execute(name, term, world) ? 'return' : 'continue'
  const ms = sleepMs(name, value, world)
  if (ms <= 0) return 'continue'
  if (resume !== undefined) {
    hold(name, { ms, resume, world })
    return 'deferred'
  }
  world.sleep(ms, () => armed.get(name) === point)
  return 'continue'
}

function hold(
  name: FailpointName,
  { ms, resume, world }: { ms: number; resume: () => void; world: FailpointEffects },
): void {
  const sleepers = sleepersByName.get(name) ?? new Set()
  sleepersByName.set(name, sleepers)
  // Resume asynchronously: the code that disarms the failpoint may be in the middle of other work.
  const wakeEarly = (): void => {
    cancel()
    world.delay(0, resume)
  }
  const cancel = world.delay(ms, () => {
    sleepers.delete(wakeEarly)
    resume()
  })
  sleepers.add(wakeEarly)
}

function allows(modifier: Modifier, world: FailpointEffects): boolean {
  if (modifier.kind === 'percent') return world.random() * 100 < modifier.percent
  if (modifier.left === 0) return false
  modifier.left--
  return true
}

function execute(name: FailpointName, { action, value }: Term, world: FailpointEffects): boolean {
  switch (action) {
    case 'off':
    case 'sleep':
      return false
    case 'return':
      if (value === undefined) return true
      world.print(`failpoint: "${name}" got value ${value} but takes none`)
      return false
    case 'panic':
      world.panic(`failpoint panic: ${value ?? '{}'}`)
      return false
    case 'break':
      world.print(`failpoint: ignoring break on ${name}`)
      return false
    case 'print':
      world.print(`failpoint print: ${name}`)
      return false
    default:
      return exhaustive(action)
  }
}

/** Sleep duration of a term; 0 if it has no valid one. */
function sleepMs(name: FailpointName, value: Term['value'], world: FailpointEffects): number {
  const ms = typeof value === 'string' ? durationMs(value) : value
  if (typeof ms === 'number') return ms
  if (typeof value === 'string') {
    world.print(`failpoint: could not parse sleep(${value}) on ${name}`)
  } else world.print(`failpoint: ignoring sleep(${value ?? '{}'}) on ${name}`)
  return 0
}
