/** Plans a start from the backend and the WAL when no snapshot file is usable, as etcd 3.7 does. */
import { type MemberId, term } from '../../base/ids.js'
import { storageVersionOf } from '../../core/membership/cluster-version.js'
import type { StoredMembership } from '../../core/membership/membership-tree.js'
import { type BackendPosition, confStateOf } from '../../member/compose/backend-position.js'
import type { WalSnapshot } from '../../wire/disk-messages.js'
import { adviceFor } from './advice.js'
import { memberPath } from './data-location.js'
import { reachedIndex } from './findings.js'
import { type Comparison, shortWalFailure } from './plan-mismatch.js'
import { fail, type Plan, repair, warn } from './repairs.js'

const missingText = ({ findings, wal }: Comparison): string =>
  `snap: the snapshot file of entry ${wal.record.index} in ${memberPath(findings, 'snap')} is ` +
  'missing or corrupt'

/** The failure of a start that would serve the v2 API without the data of a lost snapshot file. */
export function lostV2Failure(compared: Comparison): Plan {
  const advice = adviceFor(compared.findings, compared.settings)
  const keep = advice.action === 'replace-member' ? advice.text : 'restore a backup of the v2 keys'
  const text =
    'if the v2 API was never used, or its data may be lost, start once with --enable-v2=false ' +
    `(with --config-file: enable-v2: false). Otherwise put the file back, or ${keep}`
  const loss = 'The v3 data is complete, but only that file has the v2 keys and v2 users'
  return fail('SNAPSHOT_MISSING', `${missingText(compared)}. ${loss}`, {
    action: 'disable-v2',
    paths: [],
    text,
  })
}

/**
 * The new snapshot has the backend's membership and an empty v2 store. Fails where that is unsafe,
 * or could drop v2 data unnoticed.
 */
export function planLostSnapshot(compared: Comparison): Plan {
  const { findings, settings, wal, position } = compared
  const missing = missingText(compared)
  const advice = adviceFor(findings, settings)
  const at = confirmedPosition(compared)
  if (typeof at === 'string') return fail('SNAPSHOT_MISSING', `${missing}, and ${at}`, advice)
  if (reachedIndex(findings) > Math.max(wal.lastIndex, position.index))
    return shortWalFailure(compared)
  const isV2Saved = findings.backend.kind === 'database' && findings.backend.hasV2 === true
  // Since version 3.6, etcd has no v2 store.
  const mayHaveV2 =
    !isV2Saved &&
    (findings.databaseIndex !== position.index ||
      storageVersionOf(position.membership.version) === undefined)
  if (mayHaveV2 && settings.enableV2) return lostV2Failure(compared)
  const message =
    'no usable snapshot file; resuming from the backend and the WAL' +
    (mayHaveV2 ? '. Any v2 keys and v2 users of this member are lost' : '')
  const fields = { 'missing-snapshot-index': wal.record.index, 'backend-index': position.index }
  return repair(warn(message, fields), { kind: 'snapshot-backend', at, keepsV2: false })
}

/** The position with the term and the membership that the WAL confirms, or why there is none. */
function confirmedPosition({ wal, position }: Comparison): BackendPosition | string {
  const { id, entries, hardState, record } = wal
  if (position.index < record.index) return `the backend ends at entry ${position.index}`
  const applied = entries.filter(({ index }) => index <= position.index)
  const isChanged = applied.some(({ type }) => type !== 'EntryNormal')
  const confState = (isChanged ? undefined : record.confState) ?? position.confState
  const membership = confirmedMembership({ ...position, confState })
  const last = applied.at(-1) ?? record
  const isOwnBackend =
    membership?.members.some((member) => member.id === id) ||
    (last.index === position.index && precedesAddition(id, record, position.membership))
  if (membership === undefined || !isOwnBackend) return 'the backend does not prove the membership'
  if (last.index === position.index) return { ...position, membership, term: last.term }
  // See `isOnlyMember`.
  if (membership.members.length > 1 || position.membership.members.length > 1)
    return `the WAL ends at entry ${last.index}, before the backend`
  const entryTerm = term(Math.max(last.term, position.term || hardState.term))
  return { ...position, membership, term: entryTerm }
}

/**
 * The stored members, corrected by the Raft configuration: etcd 3.4 and 3.5 can keep rows of
 * removed members and miss the promotion of a learner. Without a configuration (etcd 3.4), only a
 * single-member cluster can be confirmed.
 */
function confirmedMembership({
  confState,
  membership,
}: BackendPosition): StoredMembership | undefined {
  if (confState === undefined && membership.members.length > 1) return undefined
  const { learners, voters } = confState ?? confStateOf(membership)
  const ids = [...voters, ...learners]
  const members = membership.members
    .filter(({ id }) => ids.includes(id))
    .map((member) => ({ ...member, isLearner: learners.includes(member.id) }))
  return members.length === ids.length ? { ...membership, members } : undefined
}

/**
 * Whether a new member has yet to apply the entry that adds it. Its backend cannot list it, so the
 * other members in the WAL's snapshot record must show that both belong to the same cluster.
 */
function precedesAddition(
  own: MemberId,
  { confState }: WalSnapshot,
  { members, removed }: StoredMembership,
): boolean {
  if (confState === undefined || confState.voters.length === 0) return false
  const known = [...members.map(({ id }) => id), ...removed]
  const recorded = [...confState.voters, ...confState.learners]
  return !known.includes(own) && recorded.every((id) => known.includes(id))
}
