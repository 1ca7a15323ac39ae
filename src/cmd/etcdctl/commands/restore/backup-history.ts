/** Reads the history of a range from a backup location or a snapshot file. */
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { BackupReader, splitPath } from '../../../../backup/backup-reader.js'
import { gapAfter, usableSnapshots } from '../../../../backup/restorable-ranges.js'
import { CommandFailure } from '../../../../cli/command-failure.js'
import type { EventsOutcome } from '../../../../core/mvcc/events-since.js'
import { eventOfRow, type StoreEvent } from '../../../../core/mvcc/store-event.js'
import { isInRange, type KeyRange } from '../../../../key-restore/key-store.js'
import type { Log } from '../../../../ports/log.js'
import { openEntry } from '../../../../wire/raft-envelope.js'
import { rowOf } from '../../../etcdutl/backend/offline-store.js'
import { ReplayedStore } from '../../../etcdutl/backend/replayed-store.js'
import type { StoredRows } from '../../../etcdutl/backend/stored-rows.js'
import { entriesAfter } from '../../../etcdutl/snapshot/archived-entries.js'
import { choiceRequired, findMergedTimelines } from '../../../etcdutl/snapshot/merged-timelines.js'
import { oldestRevisionOf } from '../../../etcdutl/snapshot/past-revision.js'
import { needsBackupSet, noTimeline } from '../../../etcdutl/snapshot/point-in-time.js'
import type { TimelineSource } from '../../../etcdutl/snapshot/timeline-replay.js'
import { snapshotsWithoutPosition } from '../../../etcdutl/snapshot/unplaced-files.js'
import type { Session } from '../../session/session.js'
import { openBackup, withBackupOptions } from './backup-source.js'
import { type Authorship, changesOf, type RevisionChange } from './revision-changes.js'

/** The most revisions that are read at once, and the fewest events of a snapshot file. */
const CHUNK_SIZE = 1000

export interface BackupHistoryRequest {
  readonly range: KeyRange
  /** The first revision to read. */
  readonly first: number
  /** Omits the revisions that are known to be older. */
  readonly sinceMs?: number | undefined
  /** Called if the history continues only at a later revision. */
  readonly onGap: (first: number, next: number) => void
}

/** The revisions that changed the range, in order and in chunks. Returns the newest revision. */
export type BackupHistory = AsyncGenerator<readonly RevisionChange[], number, void>

/** Passes the history in `--from` to `work`, and removes the unpacked backups afterwards. */
export function withBackupHistory<Result>(
  session: Session,
  request: BackupHistoryRequest,
  work: (history: BackupHistory) => Promise<Result>,
): Promise<Result> {
  return withBackupOptions(session, { toRevision: 0 }, async (options, log) => {
    const { path, identityFiles, dataDir } = options
    const { location, store: file, only } = splitPath(path)
    if (file !== undefined || !needsBackupSet(path, options)) {
      if (request.sinceMs !== undefined)
        throw new CommandFailure('a snapshot file has no times: use --rev instead of --since')
      const { store } = await openBackup(options, log)
      return work(fileHistory(store, request)).finally(store.close)
    }
    return BackupReader.use(location, { identityFiles, log }, async (reader) => {
      const found = await findMergedTimelines(reader, only)
      const [timeline, ...others] = found.current
      if (timeline === undefined)
        throw noTimeline(reader, path, {
          ...found,
          snapshots: snapshotsWithoutPosition(reader, only),
        })
      if (others.length > 0) throw choiceRequired(reader, found)
      return work(timelineHistory({ reader, timeline }, request, dataDir, log))
    })
  })
}

async function* fileHistory(store: StoredRows, request: BackupHistoryRequest): BackupHistory {
  let newest = Math.max(await oldestRevisionOf(store), 1)
  if (newest > request.first) request.onGap(request.first, newest)
  const first = Math.max(request.first, newest)
  let events: StoreEvent[] = []
  for await (const entry of store.rows('key')) {
    const row = rowOf(entry)
    if (row === undefined) continue
    if (row.main > newest && events.length >= CHUNK_SIZE) {
      yield changesOf(events)
      events = []
    }
    newest = Math.max(newest, row.main)
    const event = eventOfRow(row)
    if (row.main >= first && isInRange(event.key, request.range)) events.push(event)
  }
  yield changesOf(events)
  return newest
}

/**
 * Replays the WAL archive on a snapshot, because an entry does not tell which revision it created
 * or which keys it deleted. After a gap in the archive, it continues with the next snapshot. The
 * revisions within a snapshot have no time and no user.
 */
async function* timelineHistory(
  { reader, timeline }: TimelineSource,
  { range, first, sinceMs = 0, onGap }: BackupHistoryRequest,
  directory: string,
  log: Log,
): BackupHistory {
  const [member, path] = [join(directory, 'member'), join(directory, 'store.db')]
  const authors = new Map<number, Authorship>()
  let [next, index, newest] = [first, -1, 0]

  async function* unread({ state: { store } }: ReplayedStore) {
    while (next <= store.currentRevision) {
      const wanted = { from: next, to: store.currentRevision, revisionsMax: CHUNK_SIZE }
      const read = await new Promise<EventsOutcome>((done) => store.eventsSince(wanted, done))
      if (read.kind === 'compacted') {
        onGap(next, read.compactRevision)
        next = read.compactRevision
      } else if (read.kind === 'events') {
        yield changesOf(read.events.filter(({ key }) => isInRange(key, range)))
          .map((change) => ({ ...change, ...authors.get(change.revision) }))
          .filter(({ timeMs = sinceMs }) => timeMs >= sinceMs)
        next = read.nextRevision
      } else throw new Error('the unpacked backend has closed')
    }
    authors.clear()
  }

  for (;;) {
    const later = usableSnapshots(timeline, reader.unusable).filter((one) => one.index > index)
    const earlier = later.findLast((one) => one.revision < next || one.certainMs < sinceMs)
    const base = earlier ?? later[0]
    if (base === undefined) break
    const snapshot = await reader.position(base)
    if (snapshot === undefined || !(await reader.fetch(base.store, path))) continue
    await rm(member, { recursive: true, force: true })
    await mkdir(member, { mode: 0o700 })
    const store = await ReplayedStore.open(member, { path, snapshot }, log)
    try {
      await rm(path)
      index = base.index
      if (earlier !== undefined) next = Math.max(next, base.revision + 1)
      for await (const { entry, readings } of entriesAfter(reader, timeline, index)) {
        const opened = entry.type === 'EntryNormal' ? openEntry(entry.data) : undefined
        const { operation, header } = opened?.kind === 'v3' ? opened : {}
        if (operation === 'compaction' || authors.size >= CHUNK_SIZE) yield* unread(store)
        const before = store.revision
        await store.apply(entry)
        index = entry.index
        const user = header?.username ?? ''
        // The leader revokes an expired lease in the name of root.
        const isLeaseEnd = operation === 'leaseRevoke' && (user === '' || user === 'root')
        if (store.revision > before)
          authors.set(store.revision, { timeMs: readings.latestMs, user, isLeaseEnd })
      }
      yield* unread(store)
      newest = store.revision
    } finally {
      await store.close()
    }
  }
  if (newest === 0) throw new Error([...reader.needsKey.values(), ...reader.unusable.values()][0])
  if (index < timeline.lastIndex)
    log.warn('later backups are unusable', { reason: gapAfter(timeline, index, reader.unusable) })
  return newest
}
