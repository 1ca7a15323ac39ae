/** The first start of a member with `--join`. */

import type { ClusterId } from '../base/ids.js'
import type { JoinConfig, ServerConfig } from '../config/server-config.js'
import { type ServerUrl, urlTexts } from '../config/urls/server-url.js'
import { inviteOf, isExpired, readInviteToken } from '../core/auth/invite.js'
import type { ClusterMember } from '../core/membership/cluster-member.js'
import type { Membership } from '../core/membership/membership.js'
import { parseDialUrl } from '../net/peer/http/dial-url.js'
import type { Disk } from '../ports/disk.js'
import type { Log } from '../ports/log.js'
import { awaitReplaceable, type ReplacementWait } from './await-replaceable.js'
import { awaitBootstrapAgreement, type JoinProbe } from './bootstrap-agreement.js'
import {
  encodeBootstrapStatus,
  JOINER_STATUS_TEXT,
  probeInitialMember,
  probePeerUrl,
} from './bootstrap-status.js'
import { joinRunningCluster, type MemberSlot } from './join-cluster.js'
import { type CredentialKind, JoinFailure } from './join-failure.js'
import type { JoinPorts } from './join-ports.js'
import { asPeerUrl, clientTlsFor } from './join-urls.js'
import {
  readBootstrapMarker,
  readJoinMarker,
  writeBootstrapMarker,
  writeJoinMarker,
} from './marker-files.js'
import { MemberContact } from './member-contact.js'
import { NetworkCluster, type NetworkClusterOptions } from './network-cluster.js'
import type { PeerCaller } from './peer-callers.js'

export interface JoiningStart {
  readonly config: ServerConfig
  readonly join: JoinConfig
  readonly disk: Disk
  readonly log: Log
  /** Publishes the bootstrap status on the peer port until this member has state. */
  readonly publishBootstrapStatus: (status: string) => void
  readonly peerCallers: () => readonly PeerCaller[]
}

/** The steps of a first start. They reject with a message for the operator. */
export interface Joining {
  /**
   * Resolves to the id of the cluster that this member bootstraps; undefined = it joins one.
   * `beforeReady` can prevent a bootstrap by throwing.
   */
  readonly decideBootstrap: (
    initial: Membership,
    own: ClusterMember,
    beforeReady?: () => void,
  ) => Promise<ClusterId | undefined>
  /** Adds this member to the running cluster. Nothing is written under its id yet. */
  readonly join: () => Promise<MemberSlot>
  /** See `awaitReplaceable`. `known` are the members according to the data directory. */
  readonly awaitReplaceable: (
    known: Membership,
    wait: ReplacementWait,
  ) => Promise<string | undefined>
  /** The members of this cluster; empty if the URLs of `--join` do not lead to it now. */
  readonly findMembers: (clusterId: ClusterId) => Promise<readonly ClusterMember[]>
}

interface JoinContext extends JoiningStart {
  readonly ports: JoinPorts
}

/** Every decision of `--join`, on real or simulated ports. */
export function createJoining(start: JoiningStart, ports: JoinPorts): Joining {
  const context = { ...start, ports }
  return {
    decideBootstrap: (...given) => decideBootstrap(context, ...given),
    join: () => startByJoining(context),
    awaitReplaceable: (known, wait) => whenReplaceable(context, known, wait),
    findMembers: (clusterId) => findMembers(context, clusterId),
  }
}

async function whenReplaceable(
  start: JoinContext,
  known: Membership,
  wait: ReplacementWait,
): Promise<string | undefined> {
  const { config, log, ports } = start
  const joiner = { name: config.name, peerUrls: urlTexts(config.initialAdvertisePeerUrls) }
  const cluster = clusterOf(start)
  try {
    const options = { joiner, cluster, log, sleep: ports.sleep }
    return await awaitReplaceable(options, known.memberIds(), wait)
  } finally {
    await cluster.close()
  }
}

async function findMembers(start: JoinContext, id: ClusterId): Promise<readonly ClusterMember[]> {
  // The invite may have been used or have expired, and peer URLs need no credentials.
  const cluster = clusterOf({ ...start, join: { ...start.join, token: '' } })
  try {
    const peerUrls = start.join.urls.map((url) => asPeerUrl(url, start.config))
    const view = (await cluster.viewOfPeers(peerUrls)) ?? (await cluster.view())
    return view.clusterId === id ? view.members : []
  } catch (error) {
    if (!(error instanceof JoinFailure)) throw error
    return []
  } finally {
    await cluster.close()
  }
}

async function startByJoining(start: JoinContext): Promise<MemberSlot> {
  const { config, join, disk, log, ports } = start
  const { name, dataDir } = config
  const peerUrls = urlTexts(config.initialAdvertisePeerUrls)
  const { proof } = credentialsOf(join, name)
  log.info('joining a running cluster', { name, 'peer-urls': peerUrls, join: join.urls, proof })
  start.publishBootstrapStatus(JOINER_STATUS_TEXT)
  const cluster = clusterOf(start)
  try {
    return await joinRunningCluster({
      joiner: { name, peerUrls, isPermanentLearner: config.permanentLearners.includes(name) },
      cluster,
      log,
      sleep: ports.sleep,
      savedPeerUrls: readJoinMarker(disk, dataDir)?.clusterPeerUrls,
      savePeerUrls: (clusterPeerUrls) => writeJoinMarker(disk, dataDir, { clusterPeerUrls }),
    })
  } catch (error) {
    if (!(error instanceof JoinFailure)) throw error
    throw new Error(`cannot join the cluster: ${error.message}`, { cause: error })
  } finally {
    await cluster.close()
  }
}

function clusterOf(start: JoinContext): NetworkCluster {
  const { config, join, ports } = start
  return new NetworkCluster({
    urls: join.urls,
    knownPeerUrls: urlTexts(
      [config.initialAdvertisePeerUrls, ...config.initialCluster.members.values()].flat(),
    ),
    peerUrlOf: (address) => asPeerUrl(address, config),
    tlsOf: (endpoint) => clientTlsFor(endpoint, config),
    ...credentialsOf(join, config.name),
    ports,
    contact: new MemberContact(config, ports),
    ownClientUrls: urlTexts(config.advertiseClientUrls),
    mayJoin: async (others) => {
      rejectLoopbackPeerUrls(config.initialAdvertisePeerUrls, others)
      return ports.mayJoin(others)
    },
  })
}

async function decideBootstrap(
  start: JoinContext,
  initial: Membership,
  own: ClusterMember,
  beforeReady?: () => void,
): Promise<ClusterId | undefined> {
  const { config, disk, ports } = start
  const plannedId = initial.clusterId
  const members = initial.members()
  const peerUrls = members.flatMap((member) => member.peerUrls)
  const outcome = await awaitBootstrapAgreement({
    plannedId,
    clientUrls: urlTexts(config.advertiseClientUrls),
    others: members.filter(({ id }) => id !== own.id),
    first: members[0]?.id === own.id ? undefined : members[0],
    drawId: ports.drawClusterId,
    wasReadyFor: readBootstrapMarker(disk, config.dataDir, plannedId),
    recordReady: (agreedId) => {
      beforeReady?.()
      writeBootstrapMarker(disk, config.dataDir, { plannedId, agreedId })
    },
    publishStatus: (status) => start.publishBootstrapStatus(encodeBootstrapStatus(status)),
    probeMember: (member) => probeInitialMember(member, ports),
    probeJoinUrls: (clientUrls) => probeJoinUrls(start, { peerUrls, clientUrls }),
    callers: start.peerCallers,
    log: start.log,
    sleep: ports.sleep,
    nowMs: ports.monotonicMs,
  })
  return outcome.kind === 'bootstrap' ? outcome.clusterId : undefined
}

/** `--join` takes addresses with or without a scheme. */
const addressOf = (url: string): string => url.replace(/^\w+:\/\/|\/$/g, '')

function without(urls: readonly string[], excluded: readonly string[]): readonly string[] {
  const addresses = new Set(excluded.map(addressOf))
  return urls.filter((url) => !addresses.has(addressOf(url)))
}

/** Probes the URLs of `--join`, except the peer URLs of the initial members. */
async function probeJoinUrls(
  start: JoinContext,
  initial: Readonly<{ peerUrls: readonly string[]; clientUrls: readonly string[] }>,
): Promise<JoinProbe> {
  const urls = without(start.join.urls, initial.peerUrls)
  // A member that restarts without quorum responds on its peer port, but not on its client port.
  const peerUrls = without(urls, initial.clientUrls)
  const found = await Promise.all(
    peerUrls.map((url) => probePeerUrl(asPeerUrl(url, start.config), start.ports)),
  )
  if (found.includes('has-data')) return { kind: 'cluster' }
  const unreachable = peerUrls.filter((_, at) => found[at] === 'unknown')
  // An advertised client URL may be a load balancer that other members share.
  const hasClientUrls = unreachable.length > 0 || peerUrls.length < urls.length
  if (hasClientUrls && (await isClusterThere(start))) return { kind: 'cluster' }
  return { kind: 'none', unreachable }
}

/** Whether the URLs of `--join` lead to a cluster, even one that rejects this member. */
async function isClusterThere(start: JoinContext): Promise<boolean> {
  const cluster = clusterOf(start)
  try {
    await cluster.view()
    return true
  } catch (error) {
    if (!(error instanceof JoinFailure)) throw error
    return error.kind === 'refuse'
  } finally {
    await cluster.close()
  }
}

const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/
const isLocal = (url: string): boolean => LOOPBACK.test(parseDialUrl(url).hostname)

/** A member that advertises only loopback addresses would never hear from a remote leader. */
function rejectLoopbackPeerUrls(own: readonly ServerUrl[], others: readonly ClusterMember[]): void {
  const ownTexts = urlTexts(own).filter((url) => /^https?:/.test(url))
  const otherTexts = others
    .flatMap(({ peerUrls }) => peerUrls)
    .filter((url) => /^https?:/.test(url))
  if (ownTexts.length === 0 || !ownTexts.every(isLocal)) return
  const remote = otherTexts.find((url) => !isLocal(url))
  if (remote === undefined) return
  throw new JoinFailure(
    'refuse',
    `the members cannot reach this one at ${ownTexts.join(',')} (another one is at ${remote}): ` +
      'set --initial-advertise-peer-urls to an address of this machine',
  )
}

function credentialsOf(
  { token, user, password }: JoinConfig,
  name: string,
): { proof: CredentialKind; login: NetworkClusterOptions['login'] } {
  if (user !== '') return { proof: 'user', login: { user, password } }
  const login = token === '' ? undefined : readInviteToken(token)
  const invite = login && inviteOf(login.user)
  if (invite === undefined) return { proof: 'none', login: undefined }
  if (invite.memberName !== '' && invite.memberName !== name)
    throw new Error(
      `the invite of --join-token is for the member ${invite.memberName}, not ${name}`,
    )
  if (isExpired(invite, Date.now() / 1000)) {
    const expiry = new Date(invite.expiresAtSeconds * 1000).toISOString()
    throw new Error(
      `the invite of --join-token expired at ${expiry}: create a new one with ` +
        '`etcdctl member invite`',
    )
  }
  return { proof: 'invite', login }
}
