/** Chooses the first revision of a recovered cluster, above all that its clients have seen. */
import type { RestoredMember } from '../../../backup/restore-marker.js'
import { clockRevision, REVISION_BUMP } from '../../../base/revision-bump.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'

interface BumpInput extends Omit<RestoredMember, 'revision'> {
  /** The highest revision in the restored data. */
  readonly latest: number
  readonly memberCount: number
  /** The earlier restores that the backup location has recorded. */
  readonly earlier: readonly RestoredMember[]
  readonly nowMs: number
}

/**
 * A single member takes its revision from the clock, so that it also exceeds those of earlier
 * restores. Several members are restored separately and must agree, so only their data may count.
 * Throws if their revision would then repeat that of an earlier restore.
 */
export function automaticRevision(input: BumpInput): number {
  const { latest, earlier, clusterId, memberId } = input
  const clock = clockRevision(input.nowMs)
  const highest = Math.max(latest, ...earlier.map(({ revision }) => revision))
  const unused = highest < clock ? clock : highest + clock
  if (input.memberCount === 1) return unused
  const revision = latest + REVISION_BUMP
  const isPeer = (one: RestoredMember): boolean =>
    one.clusterId === clusterId && one.revision === revision && one.memberId !== memberId
  const repeated = earlier.find(
    (one) => !isPeer(one) && one.revision + REVISION_BUMP / 2 > revision,
  )
  if (repeated === undefined) return revision
  throw new CommandFailure(
    `these backups were already restored at revision ${repeated.revision}, so clients may have ` +
      `seen revisions above ${revision}: restore every member of the new cluster with ` +
      `--bump-revision ${unused - latest} --mark-compacted`,
    EXIT.badArguments,
  )
}
