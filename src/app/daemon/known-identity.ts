/** Whether a data directory is that of the member that the flags describe, before it takes part. */
import { idToHex, type MemberId } from '../../base/ids.js'
import { latin1FromBytes } from '../../base/latin1.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import { readMembershipRows } from '../../core/membership/membership-rows.js'
import type { Member } from '../../member/member.js'
import { type CallOptions, fetchMemberId } from '../../net/peer/cluster-discovery.js'
import type { EngineEntry } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import type { ServerConfig } from '../config/server-config.js'
import { isSecure, urlTexts } from '../config/server-url.js'

/** How long the member that a directory was copied from may take to answer, ms. */
const OWNER_TIMEOUT_MS = 1000

/** A member, and all members that its store knows. */
export interface Known {
  readonly id: MemberId
  readonly members: readonly ClusterMember[]
}
type Flags = Pick<ServerConfig, 'name' | 'dataDir' | 'initialAdvertisePeerUrls'>

/**
 * The store has the members before the log is replayed, as far as it was applied. With
 * `--force-new-cluster` the others are no longer members.
 */
export async function knownByStore(
  { id, backend }: Pick<Member, 'id' | 'backend'>,
  { forceNewCluster }: Pick<ServerConfig, 'forceNewCluster'>,
): Promise<Known> {
  const entries = await new Promise<readonly EngineEntry[]>((resolve) => {
    backend.readBucket('members', resolve)
  })
  const rows = entries.map(({ key, value }) => [latin1FromBytes(key), value] as const)
  const read = readMembershipRows({ rows: (bucket) => (bucket === 'members' ? rows : []) })
  const members = read.kind === 'read' ? read.stored.members : []
  return { id, members: forceNewCluster ? members.filter((one) => one.id === id) : members }
}

const shown = (name: string, id: MemberId): string => `${name} (${idToHex(id)})`
const shareUrl = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((url) => b.includes(url))

/** The other member that the flags name, with its name and one of its URLs; undefined = none. */
export function memberOfFlags(
  { id, members }: Known,
  { name, initialAdvertisePeerUrls }: Flags,
): ClusterMember | undefined {
  const urls = urlTexts(initialAdvertisePeerUrls)
  const named = members.filter((one) => one.name === name && shareUrl(one.peerUrls, urls))
  // A restore by etcd 3.4 leaves the rows of the old cluster, with the same names and URLs.
  return named.some((one) => one.id === id) ? undefined : named[0]
}

/**
 * Why a member must not start on this directory: it is that of another one by the flags, or a copy
 * whose owner runs. It would answer for the owner, and take its place in the list of members.
 */
export async function refusalOfDirectory(
  known: Known,
  config: Flags,
  calls: CallOptions,
): Promise<string | undefined> {
  const { id, members } = known
  const owner = members.find((one) => one.id === id)
  // A copy of a whole cluster of one takes nothing from its original.
  if (owner === undefined || members.length === 1) return undefined
  const directory = `the data directory ${config.dataDir} is that of member`
  const other = memberOfFlags(known, config)
  if (other !== undefined) {
    const named = shown(other.name, other.id)
    return `${directory} ${shown(owner.name, owner.id)}, and the flags are those of ${named}: check --data-dir and --name`
  }
  // Asked only where the flags know other URLs than the cluster: nearly never.
  if (shareUrl(owner.peerUrls, urlTexts(config.initialAdvertisePeerUrls))) return undefined
  const timeoutMs = Math.min(calls.timeoutMs, OWNER_TIMEOUT_MS)
  const running = await fetchMemberId(owner.peerUrls, { ...calls, timeoutMs })
  if (running !== id) return undefined
  return (
    `${directory} ${shown(owner.name, owner.id)}, which runs at ${owner.peerUrls.join(', ')}: ` +
    'start a copy only once its original has stopped; for another member use an empty directory and etcdctl member add'
  )
}

/**
 * The name to publish: a member that has one keeps it when another member has the one of the flags.
 */
export function nameToPublish(
  { id, members }: Known,
  { name }: Pick<ServerConfig, 'name'>,
  log: Pick<Log, 'warn'>,
): string {
  const known = members.find((one) => one.id === id)?.name ?? ''
  const other = members.find((one) => one.id !== id && one.name === name)
  if (known === '' || known === name || other === undefined) return name
  log.warn('the name of the flags is that of another member; this one keeps its own', {
    name,
    'member-of-name': idToHex(other.id),
    'local-member-id': idToHex(id),
    'kept-name': known,
  })
  return known
}

/**
 * Warns when the others look for this member, or for others, without TLS and it speaks nothing
 * else: a cluster that went from http to https. Names the commands that repair it.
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
    'this member listens for peers with TLS, and the cluster knows it by a URL without; update ' +
      'the URLs of all members. That needs a leader: without one, first start them as before',
    { 'local-member-id': idToHex(id), commands },
  )
}
