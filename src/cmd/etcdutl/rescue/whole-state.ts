/** The state at the end of the Raft log: the best backend with all later entries applied. */
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { encodeRowKey } from '../../../core/mvcc/row-key.js'
import { snapshotOfBackend } from '../../../member/compose/backend-position.js'
import { LevelEngines } from '../../../platform/leveldb/level-engines.js'
import type { EngineEntry } from '../../../ports/key-value-engine.js'
import type { Log } from '../../../ports/log.js'
import { BackendBuilder } from '../../../store/backend/backend-builder.js'
import { engineKey } from '../../../store/backend/buckets.js'
import { LIVE } from '../../../store/backend/engine-names.js'
import { buildEngine } from '../../../store/backend/open-engine.js'
import { openEntry } from '../../../wire/raft-envelope.js'
import type { Entry } from '../../../wire/raftpb.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { openLevelDbBackend } from '../backend/open-backend.js'
import { ReplayedStore } from '../backend/replayed-store.js'
import { afterClose } from '../backend/stored-rows.js'
import type { RestoreOptions } from '../snapshot/restore.js'
import type { RestoredContent } from '../snapshot/saved-content.js'
import type { BackendCopy } from './backend-copy.js'
import { chooseBackend } from './choose-backend.js'
import { KeyAudit } from './key-audit.js'
import { operationsOf } from './logged-writes.js'
import { entriesText, type Loss } from './loss.js'
import { type IndexRange, MergedLog } from './merged-log.js'
import type { RepairedBackend } from './repaired-backend.js'
import type { Survivor } from './survivor.js'

export interface RescueSources {
  /** The newest first; at least one. */
  readonly survivors: readonly Survivor[]
  readonly backups: readonly BackendCopy[]
}

/**
 * Builds that state in a temporary backend inside the new data directory, and records in `loss`
 * what it lacks. As with `--force-new-cluster`, entries not known to be committed are applied: they
 * may have been acknowledged.
 */
export const openWholeState =
  ({ survivors, backups }: RescueSources, loss: Loss) =>
  async (options: RestoreOptions, access: StoreAccess): Promise<RestoredContent> => {
    const log = new MergedLog(survivors, backups)
    const backend = await chooseBackend(survivors, backups, log)
    recordLoss(survivors, log, backend.copy, loss)
    const directory = join(options.dataDir, 'replayed')
    const remove = (): void => rmSync(directory, { recursive: true, force: true })
    try {
      const member = join(directory, 'member')
      mkdirSync(member, { recursive: true, mode: 0o700 })
      const v2State = await replay(member, { backend, log, loss }, access.log)
      const store = await openLevelDbBackend(directory, access.log)
      return { store: afterClose(store, remove), v2State, toRevision: 0 }
    } catch (error) {
      remove()
      throw error
    }
  }

/** Records the losses that cannot be listed by key. */
function recordLoss(
  survivors: readonly Survivor[],
  log: MergedLog,
  { kind, position }: BackendCopy,
  loss: Loss,
): void {
  const last = Math.max(position.index, log.entries.at(-1)?.index ?? 0)
  if (last !== log.end || !log.isEndKnown) {
    loss.add(
      'latest-writes',
      `the end of the WAL is missing or corrupt; any write after entry ${last} is lost`,
    )
  }
  if (kind === 'fragments' || kind === 'unverified') {
    loss.add(
      'metadata',
      'leases, users and roles may be missing or outdated, and authentication may be disabled',
    )
  }
  const isOnlyV3 = ({ from, to }: IndexRange): boolean => {
    let index = from
    while (survivors.some(({ corruptV3 }) => corruptV3.has(index))) index++
    return index > to
  }
  const gaps = log.gapsAfter(log.snapshot?.metadata.index ?? 0).filter((gap) => !isOnlyV3(gap))
  if (gaps.length > 0)
    loss.add('v2', `any change to v2 keys or v2 users in ${entriesText(gaps)} is lost`)
}

async function* engineEntriesOf(backend: RepairedBackend): AsyncGenerator<readonly EngineEntry[]> {
  for await (const rows of backend.rows()) {
    yield rows.map(({ main, sub, isTombstone, value }) => ({
      key: engineKey('key', encodeRowKey(main, sub, isTombstone)),
      value,
    }))
  }
  yield backend.copy.smallBuckets
}

/** Writes the backend to `member`, applies the entries, and returns the v2 store after them. */
async function replay(
  member: string,
  input: Readonly<{ backend: RepairedBackend; log: MergedLog; loss: Loss }>,
  logger: Log,
): Promise<Uint8Array> {
  const { backend, log } = input
  const { kind, path, position } = backend.copy
  if (kind !== 'bbolt') {
    await buildEngine(new LevelEngines(member), LIVE, async (engine) => {
      await new BackendBuilder(engine).fill(engineEntriesOf(backend))
    })
  }
  const v2Index = log.snapshot?.metadata.index ?? 0
  const isNeeded = (entry: Entry): boolean => {
    if (entry.index <= Math.min(v2Index, position.index)) return false
    // The new cluster has its own members, but their changes count in the v2 store's index.
    const request = entry.type === 'EntryNormal' ? openEntry(entry.data) : undefined
    if (request === undefined || request.kind === 'v2') return entry.index > v2Index
    // It is unknown which key changes the fragments already have.
    return kind !== 'fragments' || request.kind !== 'v3' || operationsOf(request).length === 0
  }
  const snapshot =
    log.snapshot ?? (log.entries[0]?.index === 1 ? undefined : snapshotOfBackend(position))
  const replayed = await ReplayedStore.open(
    member,
    { path: kind === 'bbolt' ? path : undefined, snapshot },
    logger,
  )
  try {
    const audit = new KeyAudit({ ...input, state: replayed.state })
    for (const entry of log.entries) {
      audit.beforeEntry(entry)
      if (isNeeded(entry)) await replayed.apply(entry)
    }
    await audit.finish()
    return replayed.v2State
  } finally {
    await replayed.close()
  }
}
