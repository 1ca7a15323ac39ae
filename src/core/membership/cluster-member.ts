/**
 * A member of the cluster, its id, and its JSON as Go writes it.
 */

import { sha1Id } from '../../base/bytes/sha1.js'
import { type ExactJson, parseExactJson } from '../../base/format/exact-json.js'
import { compareGo, quoteGo, quoteGoList } from '../../base/format/go-json.js'
import { type ClusterId, clusterId, idToHex, type MemberId, memberId } from '../../base/ids.js'

/** What raft needs of a member. */
export interface RaftAttributes {
  readonly peerUrls: readonly string[]
  readonly isLearner: boolean
}

/** The attributes that a member publishes once it is running. */
export interface Attributes {
  /** Empty = not started yet. */
  readonly name: string
  readonly clientUrls: readonly string[]
  /**
   * The fingerprint of the member's public key; absent if none is recorded. Only the v2 tree stores
   * it, so the backend and its hashes are the same as etcd's.
   */
  readonly key?: string
}

export interface ClusterMember extends RaftAttributes, Attributes {
  readonly id: MemberId
}

/** Whether the member has ever run: it publishes its name then. */
export const isStarted = (member: ClusterMember): boolean => member.name !== ''

const ID_MAX = (1n << 64n) - 1n

/** Order of ids as unsigned numbers: how every list of members is sorted. */
export const compareIds = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0)

export const sortMembers = (members: Iterable<ClusterMember>): readonly ClusterMember[] =>
  [...members].sort((a, b) => compareIds(a.id, b.id))

/**
 * Derives a member id from its peer URLs. A static bootstrap passes the cluster token and no time.
 * A member added later has an empty token and the time of the request (Unix seconds).
 */
export function computeMemberId(options: {
  readonly peerUrls: readonly string[]
  readonly token: string
  readonly unixSeconds?: number | undefined
}): MemberId {
  const urls = [...options.peerUrls].sort(compareGo).join('')
  const time = options.unixSeconds === undefined ? '' : String(options.unixSeconds)
  return memberId(sha1Id(new TextEncoder().encode(urls + options.token + time)))
}

/** Derives the cluster id from the ids of the initial members. It never changes. */
export function computeClusterId(members: readonly MemberId[]): ClusterId {
  const ids = [...members].sort(compareIds)
  const bytes = new Uint8Array(ids.length * 8)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  for (const [at, id] of ids.entries()) view.setBigUint64(at * 8, id)
  return clusterId(sha1Id(bytes))
}

const peerUrlsField = (urls: readonly string[]): string =>
  `"peerURLs":${urls.length === 0 ? 'null' : quoteGoList(urls)}`

function attributeFields({ name, clientUrls }: Attributes): readonly string[] {
  return [
    ...(name === '' ? [] : [`"name":${quoteGo(name)}`]),
    ...(clientUrls.length === 0 ? [] : [`"clientURLs":${quoteGoList(clientUrls)}`]),
  ]
}

const raftFields = ({ peerUrls, isLearner }: RaftAttributes): readonly string[] => [
  peerUrlsField(peerUrls),
  ...(isLearner ? ['"isLearner":true'] : []),
]

const memberFields = (member: ClusterMember): readonly string[] => [
  `"id":${member.id}`,
  ...raftFields(member),
  ...attributeFields(member),
]

/**
 * A member's JSON, as used in backend rows, in `/members`, and in the ConfChange context of a
 * static bootstrap or an update.
 */
export const encodeMember = (member: ClusterMember): string => `{${memberFields(member).join(',')}}`

/** The value of `/0/members/<id>/raftAttributes`. */
export const encodeRaftAttributes = (attributes: RaftAttributes): string =>
  `{${raftFields(attributes).join(',')}}`

/** The value of `/0/members/<id>/attributes`. */
export function encodeAttributes(attributes: Attributes): string {
  const key = attributes.key ? [`"key":${quoteGo(attributes.key)}`] : []
  return `{${[...attributeFields(attributes), ...key].join(',')}}`
}

/** The same member without a recorded key. */
export const withoutKey = ({ key: _, ...member }: ClusterMember): ClusterMember => member

/** The body of `/members`, sorted by id, without its trailing newline. */
export const encodeMembers = (members: readonly ClusterMember[]): string =>
  `[${sortMembers(members).map(encodeMember).join(',')}]`

/**
 * The context of a ConfChange that adds `member` at runtime. For a learner, it records the
 * proposer's `--max-learners` in a field that etcd ignores.
 */
export function encodeAddContext(member: ClusterMember, learnersMax?: number): string {
  const hasLimit = member.isLearner && Number.isSafeInteger(learnersMax)
  const limit = hasLimit ? `,"maxLearners":${learnersMax}` : ''
  return `{${memberFields(member).join(',')},"isPromote":false${limit}}`
}

/** The context of a ConfChange that promotes a learner. Only the id matters. */
export const encodePromoteContext = (id: MemberId): string =>
  `{"id":${id},"peerURLs":null,"isPromote":true}`

/** A ConfChange's context: the member and whether it is an existing learner to promote. */
export interface ConfChangeContext {
  readonly member: ClusterMember
  readonly isPromote: boolean
  /** The proposer's `--max-learners`; undefined if the entry does not record it. */
  readonly learnersMax: number | undefined
}

type JsonMap = ReadonlyMap<string, ExactJson>

const isMap = (json: ExactJson | undefined): json is JsonMap => json instanceof Map

/** A list of strings, where null and absent mean empty; undefined for any other value. */
function stringList(json: ExactJson | undefined): readonly string[] | undefined {
  if (json === undefined || json === null) return []
  if (!Array.isArray(json)) return undefined
  const strings = json.filter((item): item is string => typeof item === 'string')
  return strings.length === json.length ? strings : undefined
}

function memberFrom(json: JsonMap): ClusterMember | undefined {
  const id = json.get('id')
  const raft = raftAttributesFrom(json)
  const attributes = attributesFrom(json)
  if (typeof id !== 'bigint' || id < 0n || id > ID_MAX) return undefined
  if (raft === undefined || attributes === undefined) return undefined
  return { id: memberId(id), ...raft, ...attributes }
}

function raftAttributesFrom(json: JsonMap): RaftAttributes | undefined {
  const peerUrls = stringList(json.get('peerURLs'))
  return peerUrls === undefined
    ? undefined
    : { peerUrls, isLearner: json.get('isLearner') === true }
}

function attributesFrom(json: JsonMap): Attributes | undefined {
  const name = json.get('name') ?? ''
  const clientUrls = stringList(json.get('clientURLs'))
  if (typeof name !== 'string' || clientUrls === undefined) return undefined
  return { name, clientUrls }
}

function parseMap(text: string): JsonMap | undefined {
  const json = parseExactJson(text)
  return isMap(json) ? json : undefined
}

/** Parses what `encodeMember` or etcd wrote, with exact ids. Returns undefined if it is invalid. */
export function parseMember(text: string): ClusterMember | undefined {
  const json = parseMap(text)
  return json === undefined ? undefined : memberFrom(json)
}

export function parseRaftAttributes(text: string): RaftAttributes | undefined {
  const json = parseMap(text)
  return json === undefined ? undefined : raftAttributesFrom(json)
}

export function parseAttributes(text: string): Attributes | undefined {
  const json = parseMap(text)
  const attributes = json && attributesFrom(json)
  const key = json?.get('key')
  return attributes !== undefined && typeof key === 'string' ? { ...attributes, key } : attributes
}

/** Parses the context of an AddNode or AddLearnerNode. Returns undefined if it is invalid. */
export function parseConfChangeContext(text: string): ConfChangeContext | undefined {
  const json = parseMap(text)
  const member = json === undefined ? undefined : memberFrom(json)
  if (json === undefined || member === undefined) return undefined
  const limit = json.get('maxLearners')
  const learnersMax = typeof limit === 'bigint' ? Number(limit) : undefined
  return { member, isPromote: json.get('isPromote') === true, learnersMax }
}

/** Reads the body of another member's `/members`; `undefined` when it is not a list of members. */
export function parseMembers(text: string): readonly ClusterMember[] | undefined {
  const json = parseExactJson(text)
  if (!Array.isArray(json)) return undefined
  const members: ClusterMember[] = []
  for (const item of json) {
    const member = isMap(item) ? memberFrom(item) : undefined
    if (member === undefined) return undefined
    members.push(member)
  }
  return members
}

/** A member as etcd's error messages show it (Go's `%+v`). */
export function describeMember(member: ClusterMember): string {
  const raft = `{PeerURLs:[${member.peerUrls.join(' ')}] IsLearner:${member.isLearner}}`
  const attributes = `{Name:${member.name} ClientURLs:[${member.clientUrls.join(' ')}]}`
  return `&{ID:${idToHex(member.id)} RaftAttributes:${raft} Attributes:${attributes}}`
}
