/**
 * Marker files that a member without a WAL writes while it joins or bootstraps a cluster.
 *
 * A joining member writes its marker before MemberAdd: from then on, the member list may have an
 * entry for it that no process has used. A bootstrapping member records that it is ready before the
 * others may count on it. Both markers are removed before the member first contacts others under
 * its id. An entry in the member list may therefore be reused if the marker exists, and must be
 * replaced otherwise.
 */
import { join } from 'node:path'
import { type ClusterId, clusterId, idToHex, parseHexId } from '../base/ids.js'
import type { Disk } from '../ports/disk.js'

interface JoinMarker {
  /** Peer URLs of the cluster's members. */
  readonly clusterPeerUrls: readonly string[]
}

const JOINING = 'joining.json'
const BOOTSTRAPPING = 'founding'
const URLS_MAX = 10_000

const markerPath = (dataDir: string, name: string): { directory: string; path: string } => {
  const directory = join(dataDir, 'member')
  return { directory, path: join(directory, name) }
}

/** The file is durable when this returns. */
function write(disk: Disk, dataDir: string, name: string, text: string): void {
  const { directory, path } = markerPath(dataDir, name)
  const file = disk.open(path, { create: true, isDurable: true })
  try {
    file.writeSync(new TextEncoder().encode(`${text}\n`), 0)
    file.sync()
  } finally {
    file.close()
  }
  disk.syncDirectory(directory)
}

export const writeJoinMarker = (disk: Disk, dataDir: string, marker: JoinMarker): void =>
  write(disk, dataDir, JOINING, JSON.stringify(marker))

/** Records that this member is ready to bootstrap the cluster of its flags under `agreedId`. */
export const writeBootstrapMarker = (
  disk: Disk,
  dataDir: string,
  ids: Readonly<{ plannedId: ClusterId; agreedId: ClusterId }>,
): void => write(disk, dataDir, BOOTSTRAPPING, `${idToHex(ids.plannedId)} ${idToHex(ids.agreedId)}`)

/**
 * The agreed id; undefined if the marker is missing, incomplete, or was written for other flags.
 */
export function readBootstrapMarker(
  disk: Disk,
  dataDir: string,
  plannedId: ClusterId,
): ClusterId | undefined {
  const { path } = markerPath(dataDir, BOOTSTRAPPING)
  if (disk.stat(path) === undefined) return undefined
  // Releases up to 0.8.1 write the planned id alone, and bootstrap under it.
  const [, planned, agreed = planned] =
    /^(\w+)(?: (\w+))?\n/.exec(new TextDecoder().decode(disk.read(path))) ?? []
  const id = planned === idToHex(plannedId) ? parseHexId(agreed ?? '') : undefined
  return id === undefined ? undefined : clusterId(id)
}

/** Undefined if the marker is missing or incomplete, in which case MemberAdd was not called yet. */
export function readJoinMarker(disk: Disk, dataDir: string): JoinMarker | undefined {
  const { path } = markerPath(dataDir, JOINING)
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

/** Removes the markers, if any. The removal is durable when this returns. */
export function removeMarkers(disk: Disk, dataDir: string): void {
  for (const name of [JOINING, BOOTSTRAPPING]) {
    const { directory, path } = markerPath(dataDir, name)
    if (disk.stat(path) === undefined) continue
    disk.remove(path)
    disk.syncDirectory(directory)
  }
}
