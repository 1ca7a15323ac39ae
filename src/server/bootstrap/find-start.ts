import {
  type ClusterId,
  idToHex,
  logIndex,
  type MemberId,
  NO_MEMBER,
  term,
} from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { JoinConfig, ServerConfig } from '../../config/server-config.js'
import {
  checkInitialCluster,
  formatUrlsByName,
  type ResolveHost,
  type UrlsByName,
} from '../../config/urls/initial-cluster.js'
import {
  bootstrapEntries,
  compareUrlTexts,
  validateClusterAndAssignIds,
} from '../../core/membership/bootstrap.js'
import { type ClusterMember, parseMembers } from '../../core/membership/cluster-member.js'
import { Membership } from '../../core/membership/membership.js'
import { MemoryStorage } from '../../core/raft/memory-storage.js'
import { removeMarkers } from '../../join/marker-files.js'
import type { PeerCaller } from '../../join/peer-callers.js'
import type { Joining, JoiningStart } from '../../join/start-by-joining.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { type CallOptions, fetchMembers } from '../../net/peer/calls/cluster-discovery.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import type { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import { Wal } from '../../store/wal/wal.js'
import type { WalOptions } from '../../store/wal/wal-options.js'
import { WalMetadata } from '../../wire/disk-messages.js'
import type { HardState } from '../../wire/raftpb.js'
import { recordDataLoss } from '../datadir/data-loss-marker.js'
import { reservedPathProblem } from '../datadir/reserved-paths.js'
import { BootstrapError } from '../lifecycle/bootstrap-error.js'
import { bootstrapProblem, type PlannedCluster } from './bootstrap-guard.js'
import { joinDiscoveredCluster, type LocatedCluster, locateCluster } from './discover-cluster.js'
import { forceNewCluster } from './force-new-cluster.js'
import { isJoinableVersion } from './join-version-check.js'

/** The location of a member's WAL and snapshot files. */
export interface WalLocation {
  readonly disk: Disk
  readonly walOptions: WalOptions
  readonly snapshots: SnapshotFiles
  readonly log: Log
  /** Receives the WAL as soon as it is open, so that a failed start can close it. */
  readonly onOpened?: (wal: Wal) => void
}

interface BootstrapOptions extends WalLocation {
  readonly config: ServerConfig
  readonly calls: CallOptions
  readonly resolveHost: ResolveHost
  /** Publishes this member's bootstrap status on its peer port, for the other initial members. */
  readonly publishBootstrapStatus: (status: string) => void
  /** Members that have sent Raft requests to the peer port so far. */
  readonly peerCallers: () => readonly PeerCaller[]
  /** Called once, if a member with `--join` has no entries. */
  readonly beginJoining: (start: JoiningStart) => Promise<Joining>
  /** Why the backups of this member forbid it to bootstrap a cluster. Absent without backups. */
  readonly backupsProblem?: (
    membership: Membership,
    own: ClusterMember,
  ) => Promise<string | undefined>
  /** Replaces the request for a peer's member list. The simulator has no sockets. */
  readonly fetchMembers?: typeof fetchMembers
}

/** Timeout for fetching the member list from another member, ms. */
const REMOTE_CLUSTER_TIMEOUT_MS = 10_000
const ALREADY_BOOTSTRAPPED_TIMEOUT_MS = 1000

const urlTextsOf = (members: UrlsByName): ReadonlyMap<string, readonly string[]> =>
  new Map([...members].map(([name, urls]) => [name, urls.map(({ text }) => text)]))

/**
 * Determines the start point: restarts from `known`, the result of recovery, and otherwise
 * bootstraps a new cluster or joins an existing one.
 */
export async function findStart(
  options: BootstrapOptions,
  known: StartPoint | undefined,
): Promise<StartPoint> {
  const { config, disk, walOptions } = options
  // Once a WAL exists, this member's entry in the member list counts as used.
  if (known !== undefined) removeMarkers(disk, config.dataDir)
  const mayBootstrap = config.initialClusterState === 'new' || config.join?.hasFounders === true
  const hasState = known !== undefined && !(isBlank(known) && mayBootstrap)
  if (hasState) {
    if (config.forceNewCluster) return forceNewCluster(known, options)
    if (config.join === undefined || known.storage.lastIndex() > 0) return known
    return resumeJoin(await beginJoining(options, config.join), known)
  }
  const location = { dataDir: config.dataDir, walDir: walOptions.directory }
  const problem = reservedPathProblem(location)
  if (problem !== undefined) throw new BootstrapError(problem)
  if (config.join !== undefined) return bootstrapOrJoin(options, config.join, known)
  const located = await locateCluster(config, options.log)
  const start = await firstStart(
    { ...options, ...withServerName(options, located) },
    located,
    known,
  )
  return { ...start, peerServerName: located.peerServerName }
}

/**
 * Starts with `--join`: joins the cluster if it exists, or bootstraps it with the other initial
 * members. `blank` is the WAL of a start that was interrupted before its first entry.
 */
async function bootstrapOrJoin(
  options: BootstrapOptions,
  join: JoinConfig,
  blank: StartPoint | undefined,
): Promise<StartPoint> {
  const { config, disk } = options
  const joining = await beginJoining(options, join)
  if (join.hasFounders && config.initialCluster.members.has(config.name)) {
    const asNew = { ...config, initialClusterState: 'new' } as const
    const checked = await checkInitialCluster(asNew, options.resolveHost)
    if (checked.kind === 'refused') throw new BootstrapError(checked.error)
    const initial = membershipOf(config, checked.members, config.initialClusterToken)
    const own = ownMember(initial, config.name)
    // A blank WAL with another id is from a join: a bootstrap would reuse that cluster's id.
    if (blank !== undefined && blank.id !== own.id) return resumeJoin(joining, blank)
    // An initial member with a blank WAL had already agreed to bootstrap, and has not voted.
    const agreedId = blank?.clusterId ?? (await decideBootstrap(options, joining, initial, own))
    if (agreedId !== undefined) {
      const stored = { members: initial.members(), removed: [], version: undefined }
      const agreed = new Membership({ clusterId: agreedId, stored })
      const start = await bootstrap(options, agreed, config.initialClusterToken, blank?.wal)
      removeMarkers(disk, config.dataDir)
      return start
    }
  }
  if (blank !== undefined) return resumeJoin(joining, blank)
  const slot = await joining.join()
  const start = joinCluster(options, slot)
  removeMarkers(disk, config.dataDir)
  return start
}

/** Backups do not keep a member from joining, only from telling the others that it is ready. */
async function decideBootstrap(
  options: BootstrapOptions,
  joining: Joining,
  initial: Membership,
  own: ClusterMember,
): Promise<ClusterId | undefined> {
  const problem = await options.backupsProblem?.(initial, own)
  return joining.decideBootstrap(initial, own, () => {
    if (problem !== undefined) throw new BootstrapError(problem)
  })
}

function beginJoining(options: BootstrapOptions, join: JoinConfig): Promise<Joining> {
  const { config, disk, log, publishBootstrapStatus, peerCallers } = options
  return options.beginJoining({ config, join, disk, log, publishBootstrapStatus, peerCallers })
}

/**
 * A member without entries knows no peers. It must contact them to learn whether it was removed
 * while it was down.
 */
async function resumeJoin(joining: Joining, start: StartPoint): Promise<StartPoint> {
  const members = await joining.findMembers(start.clusterId)
  return { ...start, remotes: members.filter(({ id }) => id !== start.id) }
}

/** Sets the server name that peer certificates are verified against. */
function withServerName(
  { calls }: BootstrapOptions,
  { peerServerName: servername }: LocatedCluster,
): Pick<BootstrapOptions, 'calls'> {
  if (servername === undefined) return { calls }
  const tlsClientOptions = () => ({ ...calls.tlsClientOptions?.(), servername })
  return { calls: { ...calls, tlsClientOptions } }
}

async function firstStart(
  options: BootstrapOptions,
  located: LocatedCluster,
  known: StartPoint | undefined,
): Promise<StartPoint> {
  const { config } = options
  const { initialCluster, token } = located
  const checked = await checkInitialCluster({ ...config, initialCluster }, options.resolveHost)
  if (checked.kind === 'refused') throw new BootstrapError(checked.error)
  const initial = membershipOf(config, checked.members, token)
  const isNew = config.initialClusterState === 'new'
  if (!isNew && (config.discovery.kind === 'v2' || config.discovery.kind === 'v3')) {
    throw new BootstrapError(
      'discovery URL should not be set when joining existing initial cluster',
    )
  }
  return isNew ? bootstrap(options, initial, token, known?.wal) : join(options, initial)
}

function membershipOf(config: ServerConfig, members: UrlsByName, token: string): Membership {
  const initial = Membership.fromInitialCluster({
    urlsByName: urlTextsOf(members),
    token,
    learnersMax: config.learnersMax,
  })
  if (initial.kind === 'refused') throw new BootstrapError(initial.reason)
  return initial.membership
}

/**
 * Whether the WAL is empty, as after a power loss between its creation and its first entries. Such
 * a member has not voted or acknowledged anything, so it may bootstrap again. Otherwise it would
 * wait forever.
 */
export const isBlank = ({ snapshot, storage }: StartPoint): boolean =>
  snapshot === undefined && storage.lastIndex() === 0 && storage.initialState().hardState.term === 0

function ownMember(membership: Membership, name: string): ClusterMember {
  const own = membership.memberByName(name)
  if (own === undefined) {
    throw new BootstrapError(
      `couldn't find local name "${name}" in the initial cluster configuration`,
    )
  }
  return own
}

function createWal(options: WalLocation, id: MemberId, cluster: ClusterId): Wal {
  const metadata = WalMetadata.encode({ NodeID: id, ClusterID: cluster })
  const wal = Wal.create({ ...options.walOptions, metadata })
  options.onOpened?.(wal)
  return wal
}

/** Bootstraps a new cluster, unless another member reports that it is already running. */
async function bootstrap(
  options: BootstrapOptions,
  membership: Membership,
  token: string,
  wal: Wal | undefined,
): Promise<StartPoint> {
  const { config, log } = options
  const own = ownMember(membership, config.name)
  const isRunning = await checkNotBootstrapped(options, { membership, own, token })
  // A running cluster, or the other members with --join, already count on this member.
  const isCounted = isRunning || config.join !== undefined
  const problem = isCounted ? undefined : await options.backupsProblem?.(membership, own)
  if (problem !== undefined) throw new BootstrapError(problem)
  const text = formatUrlsByName(new Map([[config.name, config.initialAdvertisePeerUrls]]))
  const discovered = await joinDiscoveredCluster(config, { id: own.id, text }, log)
  if (discovered === undefined) return bootstrapCluster(options, membership, own.id, wal)
  const whole = membershipOf(config, discovered, token)
  return bootstrapCluster(options, whole, ownMember(whole, config.name).id, wal)
}

/** Writes the initial log of a new cluster: one committed configuration change per member. */
export async function bootstrapCluster(
  location: WalLocation,
  membership: Membership,
  own: MemberId,
  blank?: Wal,
): Promise<StartPoint> {
  const entries = bootstrapEntries(membership.members())
  const hardState: HardState = {
    term: term(1),
    vote: NO_MEMBER,
    commit: logIndex(entries.length),
  }
  const wal = blank ?? createWal(location, own, membership.clusterId)
  await new Promise<void>((resolve, reject) => {
    wal.save({ hardState, entries, mustSync: true }, (failure) =>
      failure === undefined ? resolve() : reject(failure),
    )
  })
  const storage = new MemoryStorage()
  storage.append(entries)
  storage.setHardState(hardState)
  return {
    id: own,
    clusterId: membership.clusterId,
    wal,
    storage,
    snapshot: undefined,
    remotes: membership.members().filter(({ id }) => id !== own),
    isNew: true,
    isAlone: entries.length === 1,
  }
}

/**
 * If a peer knows this member as started, its data was lost, and it must not bootstrap again.
 * Otherwise resolves to whether the planned cluster already serves clients without this member.
 */
async function checkNotBootstrapped(
  options: BootstrapOptions,
  planned: PlannedCluster,
): Promise<boolean> {
  const { membership, own } = planned
  const urls = membership
    .members()
    .filter(({ id }) => id !== own.id)
    .flatMap(({ peerUrls }) => peerUrls)
  if (urls.length === 0) return false
  const timeoutMs = Math.max(1, Math.floor(ALREADY_BOOTSTRAPPED_TIMEOUT_MS / urls.length))
  const remote = await (options.fetchMembers ?? fetchMembers)(urls, { ...options.calls, timeoutMs })
  if (remote === undefined) return false
  const refusal = bootstrapProblem(planned, remote)
  if (refusal !== undefined) throw new BootstrapError(refusal)
  if (remote.clusterId === membership.clusterId)
    return (parseMembers(remote.membersJson) ?? []).some(({ clientUrls }) => clientUrls.length > 0)
  options.log.warn('bootstrapping a new cluster although another cluster runs at its peer URLs', {
    'cluster-id': idToHex(membership.clusterId),
    'local-member-id': idToHex(own.id),
    'running-cluster-id': idToHex(remote.clusterId),
    'running-at': remote.url,
  })
  return false
}

/**
 * Joins a running cluster to which MemberAdd has added this member. The cluster assigns the ids,
 * and its leader sends the Raft log.
 */
async function join(options: BootstrapOptions, local: Membership): Promise<StartPoint> {
  const { config, log } = options
  const own = ownMember(local, config.name)
  const urls = local
    .members()
    .filter(({ id }) => id !== own.id)
    .flatMap(({ peerUrls }) => peerUrls)
    .sort()
  const calls = { ...options.calls, timeoutMs: REMOTE_CLUSTER_TIMEOUT_MS }
  const failures: string[] = []
  const remote = await fetchMembers(urls, calls, (failure) => {
    log.warn('failed to get cluster response', { ...failure })
    failures.push(`${failure.address}: ${failure.error}`)
  })
  const existing = remote === undefined ? undefined : parseMembers(remote.membersJson)
  if (remote === undefined || existing === undefined) {
    throw new BootstrapError(
      'cannot fetch cluster info from peer urls: could not retrieve cluster information from the ' +
        `given URLs (${failures.join('; ')}); start one of these members first, or correct ` +
        '--initial-cluster',
    )
  }
  const assigned = validateClusterAndAssignIds(local.members(), existing, compareUrlTexts)
  if (assigned.kind === 'refused') {
    const shown = new Membership({
      clusterId: remote.clusterId,
      stored: { members: existing, removed: [], version: undefined },
    })
    throw new BootstrapError(`error validating peerURLs ${shown.describe()}: ${assigned.reason}`)
  }
  const others = existing.filter(
    ({ peerUrls }) => !peerUrls.some((url) => own.peerUrls.includes(url)),
  )
  if (!(await isJoinableVersion(others, calls, log))) {
    throw new BootstrapError('incompatible with current running cluster')
  }
  const me = assigned.members.find(({ name }) => name === config.name)
  invariant(me !== undefined, 'the local member was assigned an id')
  return joinCluster(options, {
    id: me.id,
    clusterId: remote.clusterId,
    remotes: existing.filter(({ id }) => id !== me.id),
    // Recorded before the WAL exists, with which the next start would be a plain restart.
    dataLoss: recordDataLoss({ disk: options.disk, dataDir: config.dataDir }, me.id, existing),
  })
}

/** Creates the empty WAL of a member that the cluster already knows. The leader fills it. */
export function joinCluster(
  location: WalLocation,
  joined: Pick<StartPoint, 'id' | 'clusterId' | 'remotes' | 'dataLoss'>,
): StartPoint {
  return {
    ...joined,
    wal: createWal(location, joined.id, joined.clusterId),
    storage: new MemoryStorage(),
    snapshot: undefined,
    isNew: true,
    isAlone: false,
  }
}
