import { readFileSync } from 'node:fs'
import { rename, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { syncDirectory } from '../platform/fs/sync-directory.js'
import type { ClockMark } from './clock-steps.js'

/** The progress of a member's WAL archive, as recorded in its data directory. */
export interface ArchivePosition {
  readonly chain: string
  /** Index of the last archived entry. */
  readonly last: number
  /** Undefined if an earlier version wrote the file. */
  readonly clock: ClockMark | undefined
  /**
   * The lowest last index that the WAL had at any start since the chain was last compared with the
   * backup location.
   */
  readonly logEnd?: number | undefined
}

/** Saves the position. If a crash loses the update, some entries are archived a second time. */
export async function savePosition(path: string, position: ArchivePosition): Promise<void> {
  await writeFile(`${path}.tmp`, JSON.stringify(position), { mode: 0o600, flush: true })
  await rename(`${path}.tmp`, path)
  await syncDirectory(dirname(path))
}

/**
 * Adds the end of the WAL to the saved position, if there is one. Call this before the WAL grows:
 * new entries hide a rollback from a later process. Throws system errors.
 */
export async function recordLogEnd(path: string, logEnd: number): Promise<void> {
  const saved = readPosition(path)
  if (saved !== undefined && logEnd < (saved.logEnd ?? Number.POSITIVE_INFINITY))
    await savePosition(path, { ...saved, logEnd })
}

/** Returns undefined if the file is missing or incomplete. The archive then starts a new chain. */
export function readPosition(path: string): ArchivePosition | undefined {
  try {
    const saved = JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>
    const { chain, last, clock } = saved
    if (typeof chain !== 'string' || !/^[0-9a-f]{8}$/.test(chain)) return undefined
    if (!Number.isSafeInteger(last)) return undefined
    const logEnd = Number.isSafeInteger(saved.logEnd) ? Number(saved.logEnd) : undefined
    return { chain, last: Number(last), clock: clockOf(clock), logEnd }
  } catch {
    return undefined
  }
}

function clockOf(saved: unknown): ClockMark | undefined {
  const { boot, bootMs, setMs } = (saved ?? {}) as Record<string, unknown>
  if (typeof boot !== 'string' || typeof bootMs !== 'number' || typeof setMs !== 'number') {
    return undefined
  }
  return { boot, bootMs, setMs }
}
