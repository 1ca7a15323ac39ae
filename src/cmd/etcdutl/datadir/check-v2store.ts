import { hiddenKeyHint } from '../../../base/v2/hidden-keys.js'
import { CommandFailure, goFailure } from '../../../cli/command-failure.js'
import { clusterRequestOf } from '../../../core/v2store/apply-request.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { Log } from '../../../ports/log.js'
import { openEntry } from '../../../wire/raft-envelope.js'
import type { Entry } from '../../../wire/raftpb.js'
import { type ReadLog, readMemberLog, v2StoreOf } from './member-files.js'

const IN_STORE = 'detected custom content in v2store'
const IN_LOG = 'detected custom v2 content in WAL records'
const IN_BOTH = 'detected custom v2 content in both v2store and WAL records'

/** Whether an entry changes keys of the v2 API, which etcd 3.6 cannot read. */
function isCustom(entry: Entry): boolean {
  if (entry.type !== 'EntryNormal' || entry.data.length === 0) return false
  const opened = openEntry(entry.data)
  return opened.kind === 'v2' && clusterRequestOf(opened.request) === undefined
}

/** Throws if the v2 store or the WAL has v2 content other than cluster metadata. */
export function checkV2Content(paths: {
  readonly snapDir: string
  readonly walDir: string
  readonly log: Log
}): void {
  if (nodeDisk.stat(paths.walDir) === undefined) {
    throw goFailure('open', paths.walDir, { code: 'ENOENT' })
  }
  if (!nodeDisk.list(paths.walDir).some((name) => name.endsWith('.wal'))) return
  assertNoV2Content(readMemberLog(paths))
}

/** Like `checkV2Content`, for a snapshot and entries in memory. */
export function assertNoV2Content({ snapshot, entries }: ReadLog): void {
  const node = v2StoreOf(snapshot).firstUserNode
  const isInStore = node !== undefined
  const isInLog = entries.some(isCustom)
  if (isInStore && isInLog) throw new CommandFailure(IN_BOTH + hiddenKeyHint(node))
  if (isInStore) throw new CommandFailure(IN_STORE + hiddenKeyHint(node))
  if (isInLog) throw new CommandFailure(IN_LOG)
}
