/** Keeps `--force-new-cluster` on an old copy from displacing members that have newer data. */
import { idToHex } from '../../base/ids.js'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'
import type { ServerConfig } from '../../config/server-config.js'
import { urlTexts } from '../../config/urls/server-url.js'
import { type ClusterMember, parseMembers } from '../../core/membership/cluster-member.js'
import { quorumOf } from '../../core/membership/reconfiguration.js'
import { isAfter } from '../../core/raft/rollback.js'
import { isWalApart } from '../../join/removed-member-data.js'
import { type CallOptions, fetchMembers } from '../../net/peer/calls/cluster-discovery.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { memberPath } from '../recovery/data-location.js'
import { type IntactWal, inspectWal } from '../recovery/inspect-wal.js'
import { knownMembership } from '../recovery/known-members.js'
import { forcedRemovalOf } from './forced-removals.js'

/** Timeout for each peer URL, ms. The members are queried concurrently, and some may be lost. */
const QUERY_TIMEOUT_MS = 2000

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
): Promise<readonly PeerView[]> {
  const options = { ...calls, timeoutMs: QUERY_TIMEOUT_MS }
  const responses = await Promise.all(peers.map(({ peerUrls }) => fetchMembers(peerUrls, options)))
  return responses.flatMap((response) => {
    if (response?.clusterId !== clusterId) return []
    const { url, membersJson, forcedRemovals = '' } = response
    return { url, forcedRemovals, members: parseMembers(membersJson) ?? [] }
  })
}

/**
 * Throws if a quorum of the old cluster is running and would contact this process, which would
 * report them as removed. A copy at another address cannot disturb them.
 */
export async function assertNoRunningQuorum(
  wal: IntactWal,
  members: readonly ClusterMember[],
  config: ServerConfig,
  calls: CallOptions,
): Promise<void> {
  const ownUrls = urlTexts(config.initialAdvertisePeerUrls)
  const isHere = ({ peerUrls }: ClusterMember): boolean =>
    peerUrls.some((url) => ownUrls.includes(url))
  if (members.length < 2 || !members.some(isHere)) return
  const views = await queryPeers(wal, members, calls)
  const isRunning = ({ peerUrls }: ClusterMember): boolean =>
    views.some(({ url }) => peerUrls.includes(url))
  for (const view of views) {
    // If the address responds, it belongs to the original, and this is a clone with its flags.
    if (!view.members.some((one) => isHere(one) && !isRunning(one))) continue
    const voters = view.members.filter(({ isLearner }) => !isLearner)
    const running = voters.filter(isRunning)
    if (running.length < quorumOf(voters.length)) continue
    throw new Error(
      `--force-new-cluster cannot be used on ${config.dataDir}: a quorum of its cluster is ` +
        `running (${running.flatMap(({ peerUrls }) => peerUrls).join(', ')}), and may have newer ` +
        'data. To keep that data, start without the flag; if this directory is an old copy, ' +
        `${REPLACE_MEMBER_HINT}. To discard that data, stop those members first`,
    )
  }
}

/**
 * For a stopped member that a peer has reported as removed. Throws if `--force-new-cluster` has
 * removed it and lacks some of its writes. With `--join`, also throws if that cannot be checked.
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
  // Its own Raft log has the removal, or does not even reach its addition.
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
