/** A marker file among the backups that records when one of them was last restored. */

import type { BackupTarget } from './backup-target.js'
import { textFile } from './checksum.js'
import { timeOf, timeText } from './file-names.js'

const MARKER = /^restored-(\d{8}T\d{6}\.\d{3}Z)$/

const timesIn = (names: readonly string[]): readonly (readonly [name: string, timeMs: number])[] =>
  names.flatMap((name) => {
    const time = MARKER.exec(name)?.[1]
    return time === undefined ? [] : [[name, timeOf(time)] as const]
  })

/** The time of the last restore, given the file names of the directory; 0 if there was none. */
export const lastRestoreMs = (names: readonly string[]): number =>
  timesIn(names).reduce((last, [, timeMs]) => Math.max(last, timeMs), 0)

/** Records a successful restore and removes the older markers, if deletions are allowed. */
export async function writeRestoreMarker(target: BackupTarget, nowMs: number): Promise<void> {
  const earlier = timesIn(await target.list())
  const content = textFile('a backup in this directory was restored\n')
  const { signal } = new AbortController()
  await target.write(`restored-${timeText(nowMs)}`, content, signal)
  try {
    for (const [name] of earlier) await target.remove(name)
  } catch {
    // Only the newest marker counts.
  }
}
