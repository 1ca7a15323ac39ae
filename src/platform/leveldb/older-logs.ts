import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { IS_WINDOWS } from '../operating-system.js'

const LOG = /^\d+\.log$/

async function syncFile(path: string): Promise<void> {
  // Windows flushes only a file that is open for writing.
  const file = await open(path, IS_WINDOWS ? 'r+' : 'r')
  try {
    await file.datasync()
  } finally {
    await file.close()
  }
}

/**
 * Syncs all LevelDB logs of an open database except the newest. LevelDB syncs only the newest,
 * while the previous log may not have been flushed to a table yet. A power failure would then lose
 * changes that precede the synced ones.
 */
export async function syncOlderLogs(directory: string): Promise<void> {
  // Directories are placeholders of deleted logs: see `ObsoleteFiles`.
  const logs = (await readdir(directory, { withFileTypes: true }))
    .filter((entry) => !entry.isDirectory() && LOG.test(entry.name))
    .map(({ name }) => name)
  const number = (name: string): number => Number.parseInt(name, 10)
  logs.sort((a, b) => number(a) - number(b))
  for (const name of logs.slice(0, -1)) {
    try {
      await syncFile(join(directory, name))
    } catch (error) {
      // LevelDB removes a log once its content is in a table that is durable.
      // Windows reports EPERM for a file that is being removed.
      const { code } = error as NodeJS.ErrnoException
      if (code !== 'ENOENT' && !(IS_WINDOWS && code === 'EPERM')) throw error
    }
  }
}
