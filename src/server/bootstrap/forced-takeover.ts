/** Keeps `--force-new-cluster` on an old copy from displacing members that have newer data. */
import { idToHex } from '../../base/ids.js'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'
import type { ServerConfig } from '../../config/server-config.js'
import { urlTexts } from '../../config/urls/server-url.js'
import { type ClusterMember, parseMembers } from '../../core/membership/cluster-member.js'
import { quorumOf } from '../../core/membership/reconfiguration.js'
import { isAfter } from '../../core/raft/rollback.js'
import type { JoinPorts } from '../../join/join-ports.js'
import { MemberContact, redialMs } from '../../join/member-contact.js'
import type { PeerCaller } from '../../join/peer-callers.js'
import { isWalApart } from '../../join/removed-member-data.js'
import { type CallOptions, fetchMembers } from '../../net/peer/calls/cluster-discovery.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { memberPath } from '../recovery/data-location.js'
import { type IntactWal, inspectWal } from '../recovery/inspect-wal.js'
import { knownMembership } from '../recovery/known-members.js'
import { forcedRemovalOf } from './forced-removals.js'

/** Timeout for each peer URL, ms. The members are queried concurrently, and some may be lost. */
const QUERY_TIMEOUT_MS = 2000
/**
 * The timeout once any member is known to be running. It is longer, so that a busy quorum does not
 * count as lost.
 */
const RETRY_TIMEOUT_MS = 10_000
/** Members redial ten times per second. */
const DIAL_POLL_MS = 250

/** The response of a running member of this cluster. */
interface PeerView {
  readonly url: string
  readonly members: readonly ClusterMember[]
  readonly forcedRemovals: string
}

async function queryPeers(
  { clusterId }: IntactWal,
  peers: readonly ClusterMember[],
  calls: CallOptions,
  timeoutMs = QUERY_TIMEOUT_MS,
): Promise<readonly PeerView[]> {
  const options = { ...calls, timeoutMs }
  const responses = await Promise.all(peers.map(({ peerUrls }) => fetchMembers(peerUrls, options)))
  return responses.flatMap((response) => {
    if (response?.clusterId !== clusterId) return []
    const { url, membersJson, forcedRemovals = '' } = response
    return { url, forcedRemovals, members: parseMembers(membersJson) ?? [] }
  })
}

/** The responding voters, if they are a quorum, and the members that do not respond. */
function runningQuorum(
  views: readonly PeerView[],
): Readonly<Record<'running' | 'silent', readonly ClusterMember[]>> | undefined {
  const isRunning = ({ peerUrls }: ClusterMember): boolean =>
    views.some(({ url }) => peerUrls.includes(url))
  for (const { members } of views) {
    const voters = members.filter(({ isLearner }) => !isLearner)
    const running = voters.filter(isRunning)
    if (running.length >= quorumOf(voters.length))
      return { running, silent: members.filter((one) => !isRunning(one)) }
  }
  return undefined
}

interface TakeoverContext extends Pick<JoinPorts, 'sleep' | 'monotonicMs'> {
  readonly config: ServerConfig
  readonly calls: CallOptions
  readonly peerCallers: () => readonly PeerCaller[]
}

/**
 * Throws if a quorum of the old cluster is running and would contact this process, which would tell
 * those members that they were removed. A copy of a member that they do not dial cannot disturb
 * them, whatever its flags are.
 */
export async function assertNoRunningQuorum(
  wal: IntactWal,
  members: readonly ClusterMember[],
  { config, calls, peerCallers, ...clock }: TakeoverContext,
): Promise<void> {
  if (members.length < 2) return
  const isDialed = (): boolean => peerCallers().some(({ clusterId }) => clusterId === wal.clusterId)
  let quorum = runningQuorum(await queryPeers(wal, members, calls))
  if (quorum === undefined) await clock.sleep(DIAL_POLL_MS)
  if (isDialed()) quorum ??= runningQuorum(await queryPeers(wal, members, calls, RETRY_TIMEOUT_MS))
  const { running = [], silent = [] } = quorum ?? {}
  if (silent.length === 0) return
  const { networkJoinPorts } = await import('../../join/network-join.js')
  const ports = { ...networkJoinPorts(calls, async () => false), ...clock }
  const deadlineMs = clock.monotonicMs() + redialMs(config)
  const ownUrls = urlTexts(config.initialAdvertisePeerUrls)
  const own = silent.find(({ peerUrls }) => peerUrls.some((url) => ownUrls.includes(url)))
  const contact = new MemberContact(config, ports)
  // They would dial the address of a missing member as soon as DNS or a firewall lets them.
  let isMissing = own !== undefined
  while (!isDialed() && clock.monotonicMs() < deadlineMs) {
    if (own !== undefined) isMissing = !(await contact.isInContact(own.id, running))
    await clock.sleep(DIAL_POLL_MS)
  }
  if (!isDialed() && !isMissing) return
  throw new Error(
    `--force-new-cluster cannot be used on ${config.dataDir}: a quorum of its cluster is ` +
      `running (${running.flatMap(({ peerUrls }) => peerUrls).join(', ')}), expects a member at ` +
      'this address, and may have newer data. To run a separate copy, keep the flag and use ' +
      'other peer URLs (--listen-peer-urls, --initial-advertise-peer-urls). To return this ' +
      'member to its cluster, start without the flag; if this directory is an old copy, ' +
      `${REPLACE_MEMBER_HINT}. To discard the newer data, stop those members first`,
  )
}

/**
 * Call this for a stopped member that a peer has reported as removed. Throws if that peer removed
 * the member with `--force-new-cluster`, and lacks some of the member's writes. With `--join`, also
 * throws if that cannot be checked.
 */
export async function assertDataIsObsolete(
  config: ServerConfig,
  calls: CallOptions,
): Promise<void> {
  const { dataDir, walDir } = config
  const wal = inspectWal({ disk: nodeDisk, dataDir, walDir })
  if (wal.kind !== 'intact') return
  const members = knownMembership({ wal, backend: { kind: 'missing' } }).members()
  const own = members.find(({ id }) => id === wal.id)
  // The member's own Raft log contains its removal, or ends before the member was added.
  if (own === undefined) return
  const peers = members.filter((one) => one !== own)
  const views = (await queryPeers(wal, peers, calls)).filter((view) =>
    view.members.every(({ id }) => id !== wal.id),
  )
  const lastWrite = wal.entries.findLast(({ data }) => data.length > 0) ?? wal.record
  const paths = memberPath(config) + (isWalApart(config) ? ` and the files in ${walDir}` : '')
  const discard = `move ${paths} away and start this member with --join`
  for (const { url, forcedRemovals } of views) {
    const forced = forcedRemovalOf(wal.id, forcedRemovals)
    if (forced === undefined || !isAfter(lastWrite, forced)) continue
    throw new Error(
      `the member at ${url} was started with --force-new-cluster on older data (entry ` +
        `${forced.index}) than ${dataDir} has (entry ${lastWrite.index}). To keep the newer ` +
        'data, stop that member and move its data directory away, start the other members ' +
        'again, and then start that member with --join; if the others have no quorum, run ' +
        `"etcdutl rescue" on their directories. To discard the newer data, ${discard}`,
    )
  }
  if (views.length > 0 || own.isLearner || config.join === undefined) return
  throw new Error(
    `a peer reported member ${idToHex(wal.id)} as removed, but no peer confirms it now: start ` +
      `this member again. If you removed it, you can also ${discard}`,
  )
}
