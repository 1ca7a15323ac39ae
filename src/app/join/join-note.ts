/**
 * What a member without a log writes down about its place in the cluster.
 *
 * One that joins notes before it is added that from then on the list may have a place for it that
 * no process ever used. One that founds a cluster notes that it is ready before the others may
 * count on it. Both notes are gone before the member first talks to others under its id, so a place
 * found with a note may be taken, and one without is made anew.
 */
import { join } from 'node:path'
import { type ClusterId, clusterId, idToHex, parseHexId } from '../../base/ids.js'
import type { Disk } from '../../ports/disk.js'

export interface JoinNote {
  /** Peer URLs of the cluster's members. */
  readonly clusterPeerUrls: readonly string[]
}

const JOINING = 'joining.json'
const FOUNDING = 'founding'
const URLS_MAX = 10_000

const placeOf = (dataDir: string, name: string): { directory: string; path: string } => {
  const directory = join(dataDir, 'member')
  return { directory, path: join(directory, name) }
}

/** Durable when it returns. */
function write(disk: Disk, dataDir: string, name: string, text: string): void {
  const { directory, path } = placeOf(dataDir, name)
  const file = disk.open(path, { create: true, isDurable: true })
  try {
    file.writeSync(new TextEncoder().encode(`${text}\n`), 0)
    file.sync()
  } finally {
    file.close()
  }
  disk.syncDirectory(directory)
}

export const writeJoinNote = (disk: Disk, dataDir: string, note: JoinNote): void =>
  write(disk, dataDir, JOINING, JSON.stringify(note))

/** Records that this member is ready to bootstrap the cluster of its flags under `agreedId`. */
export const writeFoundingNote = (
  disk: Disk,
  dataDir: string,
  ids: Readonly<{ plannedId: ClusterId; agreedId: ClusterId }>,
): void => write(disk, dataDir, FOUNDING, `${idToHex(ids.plannedId)} ${idToHex(ids.agreedId)}`)

/** The agreed id; undefined if the note is missing, incomplete, or was written for other flags. */
export function readFoundingNote(
  disk: Disk,
  dataDir: string,
  plannedId: ClusterId,
): ClusterId | undefined {
  const { path } = placeOf(dataDir, FOUNDING)
  if (disk.stat(path) === undefined) return undefined
  // Releases up to 0.8.1 write the planned id alone, and bootstrap under it.
  const [, planned, agreed = planned] =
    /^(\w+)(?: (\w+))?\n/.exec(new TextDecoder().decode(disk.read(path))) ?? []
  const id = planned === idToHex(plannedId) ? parseHexId(agreed ?? '') : undefined
  return id === undefined ? undefined : clusterId(id)
}

/** The note; undefined when there is none, or half of one: then nothing was asked for yet. */
export function readJoinNote(disk: Disk, dataDir: string): JoinNote | undefined {
  const { path } = placeOf(dataDir, JOINING)
  if (disk.stat(path) === undefined) return undefined
  try {
    const read: unknown = JSON.parse(new TextDecoder().decode(disk.read(path)))
    const urls = (read as { clusterPeerUrls?: unknown } | null)?.clusterPeerUrls
    if (!Array.isArray(urls) || urls.length > URLS_MAX) return undefined
    return { clusterPeerUrls: urls.filter((url): url is string => typeof url === 'string') }
  } catch {
    return undefined
  }
}

/** Durable when it returns; does nothing without a note. */
export function removeNotes(disk: Disk, dataDir: string): void {
  for (const name of [JOINING, FOUNDING]) {
    const { directory, path } = placeOf(dataDir, name)
    if (disk.stat(path) === undefined) continue
    disk.remove(path)
    disk.syncDirectory(directory)
  }
}
