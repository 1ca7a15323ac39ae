/** Checks at startup that the data directory belongs to the member that the flags describe. */

import { idToHex, type MemberId } from '../../base/ids.js'
import type { ServerConfig } from '../../config/server-config.js'
import { isSecure, urlTexts } from '../../config/urls/server-url.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import type { Member } from '../../member/member.js'
import { type CallOptions, fetchMemberId } from '../../net/peer/calls/cluster-discovery.js'
import type { Log } from '../../ports/log.js'

/** Timeout for contacting the member from which a directory may have been copied, ms. */
const OWNER_TIMEOUT_MS = 1000

/** A member's id, and all members recorded in its backend. */
export interface StoredIdentity {
  readonly id: MemberId
  readonly members: readonly ClusterMember[]
}
type Flags = Pick<ServerConfig, 'name' | 'dataDir' | 'initialAdvertisePeerUrls'>

/** With `--force-new-cluster`, the other members are left out. */
export function storedIdentity(
  { id, members }: StoredIdentity,
  { forceNewCluster }: Pick<ServerConfig, 'forceNewCluster'>,
): StoredIdentity {
  return { id, members: forceNewCluster ? members.filter((one) => one.id === id) : members }
}

const label = (name: string, id: MemberId): string => `${name} (${idToHex(id)})`
const shareUrl = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((url) => b.includes(url))

/** Another member whose name and one of whose URLs match the flags; undefined if there is none. */
export function memberOfFlags(
  { id, members }: StoredIdentity,
  { name, initialAdvertisePeerUrls }: Flags,
): ClusterMember | undefined {
  const urls = urlTexts(initialAdvertisePeerUrls)
  const named = members.filter((one) => one.name === name && shareUrl(one.peerUrls, urls))
  // A restore by etcd 3.4 keeps the rows of the old cluster, with the same names and URLs.
  return named.some((one) => one.id === id) ? undefined : named[0]
}

/**
 * Returns an error message if the directory belongs to a different member than the flags describe,
 * or is a copy whose owner is running. This process would otherwise act as the owner and overwrite
 * its entry in the member list.
 */
export async function directoryOwnerProblem(
  known: StoredIdentity,
  config: Flags,
  calls: CallOptions,
): Promise<string | undefined> {
  const { id, members } = known
  const owner = members.find((one) => one.id === id)
  // A copy of a single-member cluster cannot disturb the original.
  if (owner === undefined || members.length === 1) return undefined
  const directory = `the data directory ${config.dataDir} belongs to member`
  const other = memberOfFlags(known, config)
  if (other !== undefined) {
    const named = label(other.name, other.id)
    return (
      `${directory} ${label(owner.name, owner.id)}, but the flags describe ${named}: ` +
      'check --data-dir and --name'
    )
  }
  // The owner is contacted only if the flags and the cluster disagree on its URLs, which is rare.
  if (shareUrl(owner.peerUrls, urlTexts(config.initialAdvertisePeerUrls))) return undefined
  const timeoutMs = Math.min(calls.timeoutMs, OWNER_TIMEOUT_MS)
  const running = await fetchMemberId(owner.peerUrls, { ...calls, timeoutMs })
  if (running !== id) return undefined
  return (
    `${directory} ${label(owner.name, owner.id)}, which runs at ${owner.peerUrls.join(', ')}: ` +
    'start a copy only once its original has stopped; for another member use an empty directory and etcdctl member add'
  )
}

/**
 * The name to publish. If another member has the name in the flags, this one keeps its old name.
 */
export function nameToPublish(
  { id, members }: StoredIdentity,
  { name }: Pick<ServerConfig, 'name'>,
  log: Pick<Log, 'warn'>,
): string {
  const known = members.find((one) => one.id === id)?.name ?? ''
  const other = members.find((one) => one.id !== id && one.name === name)
  if (known === '' || known === name || other === undefined) return name
  log.warn('--name is already used by another member; keeping the current name', {
    name,
    'member-of-name': idToHex(other.id),
    'local-member-id': idToHex(id),
    'kept-name': known,
  })
  return known
}

/**
 * Warns if this member accepts only TLS from peers while the cluster has http:// URLs for it, as
 * after a switch from http to https. The warning lists the commands that fix the URLs.
 */
export function warnOfPlainUrls(
  { id, membership }: Pick<Member, 'id' | 'membership'>,
  { listenPeerUrls }: Pick<ServerConfig, 'listenPeerUrls'>,
  log: Pick<Log, 'warn'>,
): void {
  const isPlain = (url: string): boolean => url.startsWith('http://')
  if (!listenPeerUrls.every(isSecure)) return
  if (membership.member(id)?.peerUrls.every(isPlain) !== true) return
  const plain = membership.members().filter(({ peerUrls }) => peerUrls.some(isPlain))
  const commands = plain.map((one) => {
    const urls = one.peerUrls.map((url) => url.replace(/^http:/, 'https:'))
    return `etcdctl member update ${idToHex(one.id)} --peer-urls=${urls.join(',')}`
  })
  log.warn(
    'this member accepts only TLS from peers, but its registered peer URL is http://; update ' +
      'the URLs of all members. That needs a leader: without one, first start them as before',
    { 'local-member-id': idToHex(id), commands },
  )
}
