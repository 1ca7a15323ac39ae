import { join } from 'node:path'
import { threadsAhead } from '../../platform/leveldb/table-checks.js'
import type { TableThreads } from '../../platform/leveldb/table-threads.js'
import { LIVE } from '../../store/backend/engine-names.js'
import type { ServerConfig } from '../config/server-config.js'
import { memoryBudget, memoryLimit } from './memory-budget.js'

/**
 * Begins to verify the store while the rest of the program is being loaded: that takes as long as
 * the start of a thread. Undefined where no thread is worth it.
 */
export function beginChecks({
  dataDir,
  memoryLimitBytes,
}: Pick<ServerConfig, 'dataDir' | 'memoryLimitBytes'>): TableThreads | undefined {
  // A thread takes as much memory as a small store.
  if (memoryBudget(memoryLimit(memoryLimitBytes)) !== undefined) return undefined
  try {
    return threadsAhead(join(dataDir, 'member', LIVE))
  } catch {
    // The start meets the same, and says what is wrong with the directory.
    return undefined
  }
}
