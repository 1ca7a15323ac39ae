/** Marker files that record when backups were last restored, and at which revision. */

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

/** A member that was restored from a location with a revision bump. The ids are in hex. */
export interface RestoredMember {
  readonly clusterId: string
  readonly memberId: string
  readonly revision: number
}

const MEMBER_MARKER = /^restored-member-([0-9a-f]+)-([0-9a-f]+)-(\d{1,16})$/

const memberMarker = ({ clusterId, memberId, revision }: RestoredMember): string =>
  `restored-member-${clusterId}-${memberId}-${revision}`

/** The members with the highest revisions that were restored from a location. */
export async function restoredMembers(target: BackupTarget): Promise<readonly RestoredMember[]> {
  const names = await target.list(undefined, (name) => MEMBER_MARKER.test(name))
  return names.map((name) => {
    const [, clusterId = '', memberId = '', revision] = MEMBER_MARKER.exec(name) ?? []
    return { clusterId, memberId, revision: Number(revision) }
  })
}

/** Records a restored member, and removes the records of lower revisions if that is allowed. */
export async function recordRestoredMember(
  target: BackupTarget,
  member: RestoredMember,
): Promise<void> {
  const lower = (await restoredMembers(target)).filter(({ revision }) => revision < member.revision)
  const content = textFile('a member was restored from these backups, at this revision\n')
  await target.write(memberMarker(member), content, new AbortController().signal)
  for (const one of lower) await target.remove(memberMarker(one)).catch(() => undefined)
}
