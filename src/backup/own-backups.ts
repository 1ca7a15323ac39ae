/** Looks for the backups of a member that has no data directory to say which files are its own. */
import { failureText } from '../base/failure-text.js'
import { idToHex } from '../base/ids.js'
import type { ClusterMember } from '../core/membership/cluster-member.js'
import { readMembershipTree } from '../core/membership/membership-tree.js'
import { V2Store } from '../core/v2store/store.js'
import { sleep } from '../platform/timers.js'
import type { Log } from '../ports/log.js'
import { decodeSnapshotFile } from '../store/snapshot/snapshot-file.js'
import { BackupDecoder } from './backup-decoder.js'
import { pathInLocation } from './backup-reader.js'
import type { BackupTarget } from './backup-target.js'
import {
  groupBackupFiles,
  isEncryptedName,
  type PositionName,
  parseBackupName,
  positionOf,
} from './file-names.js'
import { openTarget } from './open-target.js'

/** After this time, the location counts as unreachable. */
const SEARCH_MS_MAX = 10_000
/** How many data directories with other member ids are examined, the newest first. */
const OTHER_OWNERS_MAX = 16

/** The newest backups of a member. */
export interface OwnBackups {
  /** The argument of `etcdutl snapshot restore`. */
  readonly path: string
  /** Whether `path` is one snapshot file, because there is no WAL archive. */
  readonly isFile: boolean
  readonly isEncrypted: boolean
  readonly timeMs: number
}

type Identity = Pick<ClusterMember, 'id' | 'name' | 'peerUrls'>

/** Undefined if there are none. Also if the location cannot be read, which is logged. */
export async function findOwnBackups(
  location: string,
  own: Identity,
  log: Log,
): Promise<OwnBackups | undefined> {
  const ended = new AbortController()
  // A read of a network file system cannot be aborted.
  const timeout = sleep(SEARCH_MS_MAX, ended.signal).then(() => {
    throw new Error(`no response within ${SEARCH_MS_MAX / 1000}s`)
  })
  try {
    return await Promise.race([search(location, own, ended.signal), timeout])
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') {
      log.warn('cannot check --backup-dir for backups of this member; starting regardless', {
        error: failureText(error),
      })
    }
    return undefined
  } finally {
    ended.abort()
  }
}

async function search(
  location: string,
  own: Identity,
  signal: AbortSignal,
): Promise<OwnBackups | undefined> {
  const target = await openTarget(location)
  try {
    const names = await target.list(signal, (name) => parseBackupName(name)?.kind !== 'log')
    const files = groupBackupFiles(names)
    const newest = new Map(files.stores.map((store) => [store.member, store]))
    let othersLeft = OTHER_OWNERS_MAX
    for (const { member, name, timeMs } of [...newest.values()].sort(
      (a, b) => b.timeMs - a.timeMs,
    )) {
      const position = positionOf(name, files)
      const isOwn =
        idOf(member) === idToHex(own.id) ||
        (position !== undefined && othersLeft-- > 0 && (await isOf(own, position, target, signal)))
      if (!isOwn) continue
      const isFile = position === undefined
      const path = pathInLocation(location, isFile ? name : { member, chain: undefined })
      return { path, isFile, isEncrypted: isEncryptedName(name), timeMs }
    }
    return undefined
  } finally {
    target.close()
  }
}

const idOf = (owner: string): string | undefined => owner.split('.')[0]

/**
 * A restore or a replacement gives a member an id that its flags do not lead to. Its name and peer
 * URL still identify it. False if the file is encrypted or corrupt.
 */
async function isOf(
  own: Identity,
  { member, name }: PositionName,
  target: BackupTarget,
  signal: AbortSignal,
): Promise<boolean> {
  if (isEncryptedName(name)) return false
  const decoder = new BackupDecoder(undefined)
  try {
    const { data } = decodeSnapshotFile(await decoder.read(target.read(name, signal), name))
    const v2 = new V2Store()
    v2.recover(data, 'cluster')
    const tree = readMembershipTree(v2)
    const members = tree.kind === 'read' ? tree.stored.members : []
    const owner = members.find(({ id }) => idToHex(id) === idOf(member))
    return owner?.name === own.name && owner.peerUrls.some((url) => own.peerUrls.includes(url))
  } catch {
    signal.throwIfAborted()
    return false
  } finally {
    await decoder.close()
  }
}
