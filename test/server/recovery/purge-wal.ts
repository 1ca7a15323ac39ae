import { rmSync } from 'node:fs'
import { snapPath, walPath } from '../../../src/cmd/etcdutl/backend/open-backend.js'
import { readMemberLog } from '../../../src/cmd/etcdutl/datadir/member-files.js'
import { writeMemberLog } from '../../../src/cmd/etcdutl/datadir/write-files.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

/** Rewrites the WAL of a stopped member so that it begins at its newest snapshot. */
export async function purgeWalOf(dataDir: string): Promise<void> {
  const paths = { snapDir: snapPath(dataDir), walDir: walPath(dataDir), log: new MemoryLog() }
  const content = readMemberLog(paths)
  rmSync(paths.walDir, { recursive: true })
  await writeMemberLog(paths, content)
}
