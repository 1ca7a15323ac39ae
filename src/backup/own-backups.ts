/** Looks for the backups of a member that has no data directory to say which files are its own. */
import type { ClusterMember } from '../core/membership/cluster-member.js'
import { readMembershipTree } from '../core/membership/membership-tree.js'
import { V2Store } from '../core/v2store/store.js'
import { failureWithOwner } from '../platform/fs/owner-hint.js'
import { decodeSnapshotFile } from '../store/snapshot/snapshot-file.js'
import { BackupDecoder } from './backup-decoder.js'
import { pathInLocation } from './backup-reader.js'
import type { BackupTarget } from './backup-target.js'
import { isOwnedBy } from './chains.js'
import {
  type BackupFiles,
  groupBackupFiles,
  isEncryptedName,
  parseBackupName,
  positionOf,
} from './file-names.js'
import { isObjectStore, openTarget } from './open-target.js'
import { untilStalled } from './stall-timeout.js'

/** The newest backups that are, or may be, those of a member. */
export interface OwnBackups {
  readonly kind: 'own' | 'unknown-owner'
  /** The argument of `etcdutl snapshot restore`. */
  readonly path: string
  readonly isEncrypted: boolean
  readonly timeMs: number
}

/** A location that may have such backups. */
export interface UnreadableLocation {
  readonly kind: 'unreadable'
  readonly error: string
}

/** The member that looks for its backups, and all members of the cluster in its flags. */
interface Searcher {
  readonly own: Pick<ClusterMember, 'id' | 'name' | 'peerUrls'>
  readonly members: readonly Pick<ClusterMember, 'id'>[]
}

/**
 * Undefined only if the location is known to have no backups of the member. The search has no time
 * limit while it makes progress. Throws if the location is invalid.
 */
export async function findOwnBackups(
  location: string,
  searcher: Searcher,
  signal: AbortSignal,
): Promise<OwnBackups | UnreadableLocation | undefined> {
  const target = await openTarget(location)
  const isBucket = isObjectStore(location)
  const search = (onProgress: () => void) =>
    searchIn({ location, target, signal, onProgress }, searcher)
  try {
    // Each S3 request has that timeout already. A read of a network file system cannot be aborted.
    return await (isBucket
      ? search(() => undefined)
      : untilStalled(`reading ${location}`, search, signal))
  } catch (error) {
    const { code, name } = error as NodeJS.ErrnoException
    const isMissing = isBucket ? name === 'NoSuchBucket' : code === 'ENOENT' || code === 'ENOTDIR'
    if (isMissing) return undefined
    return { kind: 'unreadable', error: failureWithOwner(error) }
  } finally {
    target.close()
  }
}

interface Search {
  readonly location: string
  readonly target: BackupTarget
  readonly signal: AbortSignal
  readonly onProgress: () => void
}

async function searchIn(
  search: Search,
  { own, members }: Searcher,
): Promise<OwnBackups | undefined> {
  const { location, target, signal, onProgress } = search
  const names = await target.list(signal, (name) => parseBackupName(name)?.kind !== 'log')
  const files = groupBackupFiles(names)
  const newest = new Map(files.stores.map((store) => [store.member, store]))
  for (const { member, name, timeMs } of [...newest.values()].sort((a, b) => b.timeMs - a.timeMs)) {
    onProgress()
    const hasOwnId = isOwnedBy(member, own.id)
    if (!hasOwnId && members.some(({ id }) => isOwnedBy(member, id))) continue
    // A restore or a replacement gives a member an id that its flags do not lead to. Its name and
    // peer URL still identify it.
    const isOwn = hasOwnId || (await isWrittenBy(own, member, files, search))
    if (isOwn === false) continue
    const hasArchive = positionOf(name, files) !== undefined
    const path = pathInLocation(location, hasArchive ? { member, chain: undefined } : name)
    return {
      kind: isOwn ? 'own' : 'unknown-owner',
      path,
      isEncrypted: isEncryptedName(name),
      timeMs,
    }
  }
  return undefined
}

/** Whether `own` wrote the files of `owner`; undefined without a readable position file. */
async function isWrittenBy(
  own: Searcher['own'],
  owner: string,
  { positions }: BackupFiles,
  { target, signal, onProgress }: Search,
): Promise<boolean | undefined> {
  const position = positions.findLast(({ member }) => member === owner)
  if (position === undefined || isEncryptedName(position.name)) return undefined
  const { name } = position
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of target.read(name, signal)) {
      onProgress()
      yield chunk
    }
  }
  const decoder = new BackupDecoder(undefined)
  try {
    const v2 = new V2Store()
    v2.recover(decodeSnapshotFile(await decoder.read(chunks(), name)).data, 'cluster')
    const tree = readMembershipTree(v2)
    const members = tree.kind === 'read' ? tree.stored.members : []
    // A member has no name until it has published its attributes.
    const writer = members.find((one) => isOwnedBy(owner, one.id) && one.name !== '')
    if (writer === undefined) return undefined
    return writer.name === own.name && writer.peerUrls.some((url) => own.peerUrls.includes(url))
  } catch {
    signal.throwIfAborted()
    return undefined
  } finally {
    await decoder.close()
  }
}
