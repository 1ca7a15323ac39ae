/** The lifecycle of the backend's directories. Every step survives a crash. */

import type { KeyValueEngine, KeyValueEngines } from '../../ports/key-value-engine.js'
import { INSTALLING, LIVE, RECEIVING, REPLACED, stagedIndex, stagedName } from './engine-names.js'
import { promised, promisedVoid } from './promised.js'

/** The live engine, and the Raft indexes of the staged snapshots in ascending order. */
export interface OpenedEngine {
  readonly engine: KeyValueEngine
  readonly staged: readonly number[]
}

/** The sets of engines whose temporary name is in use. */
const building = new WeakSet<KeyValueEngines>()

export const engineNames = (engines: KeyValueEngines): Promise<readonly string[]> =>
  promised((done) => engines.list(done))

const open = (engines: KeyValueEngines, name: string): Promise<KeyValueEngine> =>
  promised((done) => engines.open(name, done))

const destroy = (engines: KeyValueEngines, name: string): Promise<unknown> =>
  promisedVoid((done) => engines.destroy(name, done))

const rename = (engines: KeyValueEngines, from: string, to: string): Promise<unknown> =>
  promisedVoid((done) => engines.rename(from, to, done))

/**
 * Opens the live engine, in either data format. First completes an installation that a crash
 * interrupted, and removes partially received snapshots.
 */
export async function openEngine(engines: KeyValueEngines): Promise<OpenedEngine> {
  const names = await engineNames(engines)
  await destroy(engines, RECEIVING)
  if (names.includes(INSTALLING)) await replaceLive(engines, names.includes(LIVE))
  else await destroy(engines, REPLACED)
  return { engine: await open(engines, LIVE), staged: stagedIndexes(names) }
}

/**
 * Creates an engine under a temporary name, lets `fill` write and sync its contents, closes it and
 * names it `to`. If `to` exists by then, it is kept: a leader may send a snapshot twice, and the
 * first may be about to be installed. A failure leaves nothing behind. Rejects while another
 * engine is being built.
 */
export async function buildEngine(
  engines: KeyValueEngines,
  to: string,
  fill: (engine: KeyValueEngine) => Promise<void>,
): Promise<void> {
  if (building.has(engines)) throw new Error('store: another snapshot is being received')
  building.add(engines)
  try {
    await build(engines, to, fill)
  } finally {
    building.delete(engines)
  }
}

async function build(...[engines, to, fill]: Parameters<typeof buildEngine>): Promise<void> {
  await destroy(engines, RECEIVING)
  const engine = await open(engines, RECEIVING)
  try {
    try {
      await fill(engine)
    } finally {
      await promisedVoid((done) => engine.close(done))
    }
    if ((await engineNames(engines)).includes(to)) await destroy(engines, RECEIVING)
    else await rename(engines, RECEIVING, to)
  } catch (error) {
    // The disk may be full.
    await destroy(engines, RECEIVING).catch(() => undefined)
    throw error
  }
}

/**
 * Makes the staged snapshot at `index` the live engine. The live engine must be closed, and the
 * Raft snapshot at that index must be durable. After the first rename, crash recovery completes the
 * installation (see `openEngine`).
 */
export async function installStaged(
  engines: KeyValueEngines,
  index: number,
): Promise<KeyValueEngine> {
  await destroy(engines, REPLACED)
  await rename(engines, stagedName(index), INSTALLING)
  return installPending(engines)
}

/** Makes the engine that is being installed the live one. The live engine must be closed. */
export async function installPending(engines: KeyValueEngines): Promise<KeyValueEngine> {
  await replaceLive(engines, true)
  return open(engines, LIVE)
}

/** Removes the staged snapshots up to and including `upTo`. They were installed or are obsolete. */
export async function discardStaged(engines: KeyValueEngines, upTo: number): Promise<void> {
  for (const index of stagedIndexes(await engineNames(engines))) {
    if (index <= upTo) await destroy(engines, stagedName(index))
  }
}

async function replaceLive(engines: KeyValueEngines, hasLive: boolean): Promise<void> {
  if (hasLive) {
    await destroy(engines, REPLACED)
    await rename(engines, LIVE, REPLACED)
  }
  await rename(engines, INSTALLING, LIVE)
  await destroy(engines, REPLACED)
}

function stagedIndexes(names: readonly string[]): number[] {
  const indexes = names.map(stagedIndex).filter((index) => index !== undefined)
  return indexes.sort((a, b) => a - b)
}
