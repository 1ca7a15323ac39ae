/** `member/peer-keys`, a copy of the key record that a member has applied. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { shellWord } from '../../base/format/shell-word.js'
import { idToHex } from '../../base/ids.js'
import {
  type KeyedMember,
  type KeyRecord,
  parseKeyRecord,
} from '../../core/membership/key-record.js'
import { nodeDisk } from '../../platform/fs/disk.js'

export const recordPath = (dataDir: string): string => join(dataDir, 'member', 'peer-keys')

/** Undefined if the file is missing or corrupt. Throws if it cannot be read. */
export const readRecordFile = (path: string): KeyRecord | undefined =>
  nodeDisk.stat(path) === undefined ? undefined : parseKeyRecord(readFileSync(path, 'utf8'))

/** The command that deletes a member's key from the record, and changes nothing else. */
export const deleteKeyCommand = ({ id, peerUrls }: KeyedMember): string =>
  `etcdctl member update ${idToHex(id)} --peer-urls=${shellWord(peerUrls.join(','))}`

/** The alternative to that command, which needs a quorum. */
export const WITHOUT_QUORUM =
  'without a quorum, delete member/key.pem on the other members and restart them instead'
