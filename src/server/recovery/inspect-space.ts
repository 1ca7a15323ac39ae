/** Finds what a start deletes first if the disk is nearly full. */
import { headroomBytesOf, lowBytesOf } from '../../base/no-space.js'
import { LIVE, RECEIVING } from '../../store/backend/engine-names.js'
import { listedId, SEGMENT_LIST_RANGE } from '../../store/segments/segment-list.js'
import { UNFINISHED } from '../../store/snapshot/snapshot-files.js'
import { RESERVE_FILE } from '../../store/space/reserve-file.js'
import { type DataLocation, memberPath, namesIn } from './data-location.js'
import type { BackendDirectories, BackendFindings } from './inspect-backend.js'
import { inspectLevelDb } from './inspect-leveldb.js'

/** Data that no start needs. */
export interface Expendable {
  readonly paths: readonly string[]
  readonly backends: readonly string[]
}

/**
 * The output of interrupted background work, and the reserve if the start may need its space.
 * Undefined unless the disk is low on space: a running member removes that output too.
 */
export async function findExpendable(
  location: DataLocation,
  backends: BackendDirectories,
  backend: BackendFindings,
): Promise<Expendable | undefined> {
  const { disk } = location
  const usage = disk.usage(memberPath(location))
  if (usage.freeBytes >= lowBytesOf(usage)) return undefined
  const paths = namesIn(disk, memberPath(location, 'snap'))
    .filter((name) => UNFINISHED.test(name))
    .map((name) => memberPath(location, 'snap', name))
  if (backend.kind === 'engine' && backend.name === LIVE && backend.damage === undefined)
    paths.push(...(await unfinishedSegments(backends)))
  const reserve = memberPath(location, RESERVE_FILE)
  if (usage.freeBytes < headroomBytesOf(usage) && disk.stat(reserve) !== undefined)
    paths.push(reserve)
  return { paths, backends: backends.names().filter((name) => name === RECEIVING) }
}

/**
 * Segment files that the backend does not list. A file that a logged batch has unlisted is left
 * alone, because that batch may not be durable yet.
 */
async function unfinishedSegments(backends: BackendDirectories): Promise<readonly string[]> {
  const files = backends.open(LIVE)
  try {
    const { engine, batches } = inspectLevelDb(files)
    const known = [...engine.entries(SEGMENT_LIST_RANGE), ...batches.flatMap((one) => one.changes)]
    const knownIds = new Set(known.map(({ key }) => listedId(key)))
    const { segmentFiles } = files
    const ids = [...segmentFiles.list().keys()].filter((id) => !knownIds.has(id))
    return ids.map((id) => segmentFiles.pathOf(id))
  } finally {
    await files.close()
  }
}
