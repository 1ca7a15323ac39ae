import type {
  Completion,
  CompletionWith,
  KeyValueEngine,
  KeyValueEngines,
} from '../../ports/key-value-engine.js'
import { INSTALLING, LIVE, RECEIVING, REPLACED, stagedIndex, stagedName } from './engine-names.js'
import { runSteps } from './snapshot-loader.js'

/** The live engine, and the Raft indexes of the staged snapshots in ascending order. */
export interface OpenedEngine {
  readonly engine: KeyValueEngine
  readonly staged: readonly number[]
}

/**
 * Opens the live engine. First completes an installation that a crash interrupted, and removes
 * partially received snapshots.
 */
export function openEngine(
  engines: KeyValueEngines,
  done: CompletionWith<OpenedEngine | undefined>,
): void {
  engines.list((failure, names) => {
    if (failure !== undefined) {
      done(failure, undefined)
      return
    }
    const steps: ((next: Completion) => void)[] = [(next) => engines.destroy(RECEIVING, next)]
    if (names.includes(INSTALLING)) steps.push(...replaceLiveSteps(engines, names.includes(LIVE)))
    else steps.push((next) => engines.destroy(REPLACED, next))
    runSteps(steps, (stepFailure) => {
      if (stepFailure !== undefined) {
        done(stepFailure, undefined)
        return
      }
      engines.open(LIVE, (openFailure, engine) => {
        if (engine === undefined) done(openFailure, undefined)
        else done(undefined, { engine, staged: stagedIndexes(names) })
      })
    })
  })
}

/**
 * Makes the staged snapshot at `index` the live engine. The live engine must be closed, and the
 * Raft snapshot at that index must be durable. After the first rename, crash recovery completes the
 * installation (see `openEngine`).
 */
export function installStaged(
  engines: KeyValueEngines,
  index: number,
  done: CompletionWith<KeyValueEngine | undefined>,
): void {
  const steps: ((next: Completion) => void)[] = [
    (next) => engines.destroy(REPLACED, next),
    (next) => engines.rename(stagedName(index), INSTALLING, next),
    ...replaceLiveSteps(engines, true),
  ]
  runSteps(steps, (failure) => {
    if (failure !== undefined) done(failure, undefined)
    else engines.open(LIVE, done)
  })
}

/** Removes the staged snapshots up to and including `upTo`. They were installed or are obsolete. */
export function discardStaged(engines: KeyValueEngines, upTo: number, done: Completion): void {
  engines.list((failure, names) => {
    const old = stagedIndexes(names).filter((index) => index <= upTo)
    const steps = old.map((index) => (next: Completion) => engines.destroy(stagedName(index), next))
    if (failure !== undefined) done(failure)
    else runSteps(steps, done)
  })
}

/** The steps that replace the live engine with the one being installed. Each is crash-safe. */
function replaceLiveSteps(
  engines: KeyValueEngines,
  hasLive: boolean,
): ((next: Completion) => void)[] {
  const moveAside: ((next: Completion) => void)[] = [
    (next) => engines.destroy(REPLACED, next),
    (next) => engines.rename(LIVE, REPLACED, next),
  ]
  return [
    ...(hasLive ? moveAside : []),
    (next) => engines.rename(INSTALLING, LIVE, next),
    (next) => engines.destroy(REPLACED, next),
  ]
}

function stagedIndexes(names: readonly string[]): number[] {
  const indexes = names.map(stagedIndex).filter((index) => index !== undefined)
  return indexes.sort((a, b) => a - b)
}
