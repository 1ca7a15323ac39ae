import { readFileSync } from 'node:fs'
import { rename, writeFile } from 'node:fs/promises'
import type { ClockMark } from './clock-steps.js'

/** The progress of a member's WAL archive, as recorded in its data directory. */
export interface ArchivePosition {
  readonly chain: string
  /** Index of the last archived entry. */
  readonly last: number
  /** Undefined if an earlier version wrote the file. */
  readonly clock: ClockMark | undefined
}

/** Saves the position. If a crash loses the update, some entries are archived a second time. */
export async function savePosition(path: string, position: ArchivePosition): Promise<void> {
  await writeFile(`${path}.tmp`, JSON.stringify(position), { mode: 0o600, flush: true })
  await rename(`${path}.tmp`, path)
}

/** Returns undefined if the file is missing or incomplete. The archive then starts a new chain. */
export function readPosition(path: string): ArchivePosition | undefined {
  try {
    const { chain, last, clock } = JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>
    if (typeof chain !== 'string' || !/^[0-9a-f]{8}$/.test(chain)) return undefined
    if (!Number.isSafeInteger(last)) return undefined
    return { chain, last: Number(last), clock: clockOf(clock) }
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
