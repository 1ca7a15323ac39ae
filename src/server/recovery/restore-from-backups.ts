/** Builds a backend from the scheduled backups that this data directory has written. */

import { readPosition } from '../../backup/archive-position.js'
import { readBackupId } from '../../backup/backup-id.js'
import { BackupReader } from '../../backup/backup-reader.js'
import { findTimelines, type Timeline } from '../../backup/timelines.js'
import { type ClusterId, idToHex } from '../../base/ids.js'
import { encodeConfState } from '../../member/apply/conf-state-row.js'
import { confStateOf } from '../../member/compose/backend-position.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import { stagedName } from '../../store/backend/engine-names.js'
import { promised, promisedVoid } from '../../store/backend/promised.js'
import type { Entry } from '../../wire/raftpb.js'
import { copyDatabase } from '../datadir/copy-database.js'
import { type RecoveryPorts, replayEntries } from './apply.js'
import { memberPath } from './data-location.js'
import type { IntactWal } from './inspect-wal.js'

/** A start removes files with this prefix. */
const TEMPORARY_DATABASE = 'db.tmp.backup'

/**
 * Stages the newest readable snapshot, with the WAL archive replayed onto it. Resolves to the name
 * of that backend, or to undefined if there is no such snapshot. Uses only the chain and the
 * entries that `member/archived` names: a copy of this directory may have archived others. The
 * backend may be older than the WAL's start, so the caller must check that the WAL continues it.
 */
export async function stageFromBackups(
  ports: RecoveryPorts,
  location: string,
  { id, clusterId }: IntactWal,
): Promise<string | undefined> {
  const { disk, engines, log, untilStop = (wait) => wait() } = ports
  const archived = readPosition(memberPath(ports, 'archived'))
  const backupId = readBackupId(memberPath(ports, 'backup-id'))
  if (archived === undefined || backupId === undefined) return undefined
  const path = memberPath(ports, 'snap', TEMPORARY_DATABASE)
  const member = `${idToHex(id)}.${backupId}`
  const stage = async (reader: BackupReader): Promise<string | undefined> => {
    const own = { member, chain: archived.chain }
    const [timeline] = findTimelines(reader.files, new Map(), own)
    if (timeline === undefined) return undefined
    for (const base of timeline.positions.toReversed()) {
      const snapshot =
        base.index <= archived.last ? await untilStop(() => reader.position(base)) : undefined
      // A member has no secret key, and the archive after an older snapshot is encrypted too.
      if (reader.needsKey.size > 0) return undefined
      if (snapshot === undefined || !(await untilStop(() => reader.fetch(base.store, path))))
        continue
      const name = stagedName(base.index)
      await promisedVoid((done) => engines.destroy(name, done))
      await copyDatabase(path, { engines, to: name, indexOf: (found) => found })
      const engine = await promised<KeyValueEngine>((done) => engines.open(name, done))
      const range = { after: base.index, last: archived.last, clusterId }
      const entries = archivedEntries(
        { archived: (...file) => untilStop(() => reader.archived(...file)) },
        timeline,
        range,
      )
      const state = await replayEntries(ports, engine, { clusterId, snapshot, entries })
      const members = state.membership.members()
      state.backend.rows.putMeta('confState', encodeConfState(confStateOf({ members })))
      await promisedVoid((done) => state.backend.close(done))
      return name
    }
    return undefined
  }
  try {
    return await BackupReader.use(location, { log, acceptsIncompleteListing: true }, stage)
  } finally {
    if (disk.stat(path) !== undefined) disk.remove(path)
  }
}

/** Ends early at a gap or at an unusable file. */
async function* archivedEntries(
  reader: Pick<BackupReader, 'archived'>,
  { logs }: Timeline,
  range: Readonly<{ after: number; last: number; clusterId: ClusterId }>,
): AsyncGenerator<Entry> {
  let next = range.after + 1
  for (const log of logs) {
    const last = Math.min(log.last, log.to, range.last)
    if (log.first > next || last < next) continue
    for (const { entry } of (await reader.archived(log, range.clusterId))?.entries ?? []) {
      if (entry.index !== next || next > last) continue
      next++
      yield entry
    }
  }
}
