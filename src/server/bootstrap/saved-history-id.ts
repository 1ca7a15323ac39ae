/** Reads the history id that a member has saved in its data directory. */
import { textFromBytes } from '../../base/bytes/byte-text.js'
import type { ClusterId } from '../../base/ids.js'
import {
  formatHistoryId,
  type HistoryId,
  parseHistoryId,
  UNKNOWN_HISTORY,
} from '../../net/peer/context/history-id.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import type { SnapshotOrigin } from '../../store/backend/snapshot-origin.js'
import { memberPath } from '../recovery/data-location.js'
import { HISTORY_FILE } from '../recovery/inspect-restore.js'

/** Unknown if the file is missing or unreadable, or if its two copies of the id differ. */
export function savedHistoryId(dataDir: string): HistoryId {
  try {
    const bytes = nodeDisk.read(memberPath({ dataDir }, HISTORY_FILE))
    const [text, copy] = textFromBytes(bytes).split('\n')
    return text === copy ? parseHistoryId(text) : UNKNOWN_HISTORY
  } catch {
    return UNKNOWN_HISTORY
  }
}

/** What a member records in its snapshots: the ids that `etcdutl rescue` finds in its directory. */
export const snapshotOriginOf = (clusterId: ClusterId, dataDir: string): SnapshotOrigin => ({
  clusterId,
  history: formatHistoryId(savedHistoryId(dataDir)),
})
