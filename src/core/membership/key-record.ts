/** The members' public keys at one Raft log index, and whom they admit to the peer port. */
import { idToHex, type MemberId, memberId, parseHexId } from '../../base/ids.js'
import type { ClusterMember } from './cluster-member.js'

export type KeyedMember = Pick<ClusterMember, 'id' | 'peerUrls' | 'key'>

export interface KeyRecord {
  /** The index of the last applied entry. */
  readonly index: number
  /** Whether v3 or v2 authentication is enabled. */
  readonly isAuthEnabled: boolean
  readonly members: readonly KeyedMember[]
}

export const NO_KEYS: KeyRecord = { index: 0, isAuthEnabled: false, members: [] }

/** The local member. `key` is undefined if its data directory has none. */
export interface LocalMember {
  readonly id: MemberId
  readonly key: string | undefined
}

/** The other end of an incoming connection. */
export interface PeerClaim {
  /** The member that it claims to be; undefined for a request that names no sender. */
  readonly id: MemberId | undefined
  /** The key that it has proved in the TLS handshake, if any. */
  readonly key: string | undefined
}

/** Whether the record has the key of the local data directory. */
export const hasOwnKey = ({ members }: KeyRecord, local: LocalMember): boolean =>
  local.key !== undefined && members.some(({ id, key }) => id === local.id && key === local.key)

/**
 * Whether the local member checks keys. Until its own key is recorded, the others reach it without
 * TLS and cannot prove theirs. A single member expects no peer at all.
 */
export function checksKeys(record: KeyRecord, local: LocalMember): boolean {
  if (!record.isAuthEnabled) return false
  const isAlone = record.members.length === 1 && record.members[0]?.id === local.id
  return isAlone || hasOwnKey(record, local)
}

const othersOf = ({ members }: KeyRecord, local: LocalMember): readonly KeyedMember[] =>
  members.filter(({ id }) => id !== local.id)

/**
 * Whether a caller may use the routes for members. A caller that claims no known member needs the
 * key of any member, unless a member has none: that member's requests look like a stranger's.
 */
export function admitsPeer(record: KeyRecord, local: LocalMember, claim: PeerClaim): boolean {
  if (!checksKeys(record, local)) return true
  const claimed = record.members.find(({ id }) => id === claim.id)
  const candidates = claimed === undefined ? othersOf(record, local) : [claimed]
  return (
    claim.id !== local.id && candidates.some(({ key }) => key === undefined || key === claim.key)
  )
}

/**
 * The keys of which the process at a peer URL must prove one; undefined if it need not. A URL that
 * no member has is an earlier or later URL of any member.
 */
export function keysAt(
  record: KeyRecord,
  local: LocalMember,
  url: string,
): readonly string[] | undefined {
  if (!checksKeys(record, local)) return undefined
  const owner = record.members.find(({ peerUrls }) => peerUrls.includes(url))
  const keys = (owner === undefined ? othersOf(record, local) : [owner]).map(({ key }) => key)
  return keys.every((key) => key !== undefined) ? keys : undefined
}

/** The record as JSON, with member ids in hex. */
export function encodeKeyRecord({ index, isAuthEnabled, members }: KeyRecord): string {
  const listed = members.map(({ id, peerUrls, key }) => ({ id: idToHex(id), peerUrls, key }))
  return JSON.stringify({ index, isAuthEnabled, members: listed })
}

function memberFrom(json: unknown): KeyedMember | undefined {
  const { id: hex, peerUrls, key } = (json ?? {}) as Record<string, unknown>
  const id = parseHexId(String(hex))
  if (id === undefined || !Array.isArray(peerUrls)) return undefined
  return { id: memberId(id), peerUrls: peerUrls.map(String), ...(key ? { key: String(key) } : {}) }
}

/** Parses what `encodeKeyRecord` wrote. Returns undefined for any other text. */
export function parseKeyRecord(text: string): KeyRecord | undefined {
  try {
    const { index, isAuthEnabled, members: listed } = JSON.parse(text)
    const members = (listed as unknown[]).map(memberFrom)
    if (!Number.isSafeInteger(index) || typeof isAuthEnabled !== 'boolean') return undefined
    return members.every((one) => one !== undefined) ? { index, isAuthEnabled, members } : undefined
  } catch {
    return undefined
  }
}
