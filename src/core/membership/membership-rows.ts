/** The membership in the backend: buckets members, members_removed, cluster. */
import { parseExactJson } from '../../base/format/exact-json.js'
import { quoteGo } from '../../base/format/go-json.js'
import { idToHex, type MemberId, memberId, parseHexId } from '../../base/ids.js'
import { type ClusterMember, encodeMember, parseMember } from './cluster-member.js'
import {
  type DowngradeInfo,
  formatVersion,
  parseVersion,
  storageVersionOf,
  takesV3Entries,
  type Version,
} from './cluster-version.js'
import type { StoredMembership } from './membership-tree.js'
import type { MembershipRowSource, MembershipRows } from './sinks.js'

const VERSION_KEY = 'clusterVersion'
const DOWNGRADE_KEY = 'downgrade'
/** The key under which a database file for etcd records a downgrade to 3.4. etcd ignores it. */
const HIDDEN_DOWNGRADE_KEY = 'downgrade34'
/** The key in bucket `meta` that holds the etcd version of the storage format. */
export const STORAGE_VERSION_KEY = 'storageVersion'

const toBytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const toText = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

export function putMember(rows: MembershipRows, member: ClusterMember): void {
  rows.put('members', idToHex(member.id), toBytes(encodeMember(member)))
}

export function putRemoval(rows: MembershipRows, id: MemberId): void {
  rows.delete('members', idToHex(id))
  rows.put('members_removed', idToHex(id), toBytes('removed'))
}

/** Stores the cluster version and the matching storage version. */
export function putVersion(rows: MembershipRows, version: Version): void {
  rows.put('cluster', VERSION_KEY, toBytes(formatVersion(version)))
  putStorageVersion(rows, version)
}

/** The value of STORAGE_VERSION_KEY for a cluster version; undefined if the key must be absent. */
export function storageVersionText(cluster: Version | undefined): string | undefined {
  const version = storageVersionOf(cluster)
  return version === undefined ? undefined : formatVersion(version)
}

export function putStorageVersion(rows: MembershipRows, cluster: Version): void {
  const text = storageVersionText(cluster)
  if (text === undefined) rows.delete('meta', STORAGE_VERSION_KEY)
  else rows.put('meta', STORAGE_VERSION_KEY, toBytes(text))
}

/** `{"target-version":"3.5.0","enabled":true}`, the JSON of bucket cluster. */
export function putDowngrade(rows: MembershipRows, info: DowngradeInfo): void {
  const target = `"target-version":${quoteGo(info.targetVersion)}`
  rows.put('cluster', DOWNGRADE_KEY, toBytes(`{${target},"enabled":${info.isEnabled}}`))
}

function readDowngrade(text: string): DowngradeInfo | undefined {
  const json = parseExactJson(text)
  if (!(json instanceof Map)) return undefined
  const target: unknown = json.get('target-version') ?? ''
  if (typeof target !== 'string') return undefined
  return { targetVersion: target, isEnabled: json.get('enabled') === true }
}

type Row = Readonly<{ key: Uint8Array; value: Uint8Array }>

/** Whether a row of bucket cluster records a downgrade to 3.4 or earlier. */
export function isDowngradeTo34({ key, value }: Row): boolean {
  const info = toText(key) === DOWNGRADE_KEY ? readDowngrade(toText(value)) : undefined
  return info?.isEnabled === true && !takesV3Entries(parseVersion(info.targetVersion))
}

/**
 * Whether a key of bucket `cluster` is the hidden key, to which `hideDowngrade` moves the record.
 */
export const isHiddenDowngrade = (key: Uint8Array): boolean => toText(key) === HIDDEN_DOWNGRADE_KEY

/**
 * The rows of bucket `cluster` for a database file for etcd, with the record of a downgrade to 3.4
 * moved to the hidden key. etcd 3.4 never completes a downgrade, and 3.5 does not start while one
 * is recorded. The record must survive, because a member that is migrated back without it would
 * raise the cluster version whenever it leads.
 */
export function hideDowngrade(rows: readonly Row[]): readonly Row[] {
  const record = rows.find(isDowngradeTo34)
  if (record === undefined) return rows
  return rows
    .filter(({ key }) => !isHiddenDowngrade(key))
    .map((row) => (row === record ? { key: toBytes(HIDDEN_DOWNGRADE_KEY), value: row.value } : row))
}

/**
 * Reverses `hideDowngrade` in the backend, and returns the downgrade. A hidden record is obsolete,
 * and is left alone, once etcd has raised the cluster version or recorded another downgrade.
 */
export function revealDowngrade(
  cluster: readonly Row[],
  version: Version | undefined,
  rows: MembershipRows,
): DowngradeInfo | undefined {
  const find = (name: string): Row | undefined => cluster.find(({ key }) => toText(key) === name)
  const hidden = find(HIDDEN_DOWNGRADE_KEY)
  if (hidden === undefined || find(DOWNGRADE_KEY) !== undefined || takesV3Entries(version))
    return undefined
  rows.delete('cluster', HIDDEN_DOWNGRADE_KEY)
  rows.put('cluster', DOWNGRADE_KEY, hidden.value)
  return readDowngrade(toText(hidden.value))
}

type ReadRowsResult =
  | {
      readonly kind: 'read'
      readonly stored: StoredMembership
      readonly downgrade: DowngradeInfo | undefined
    }
  | { readonly kind: 'unreadable'; readonly reason: string }

/** Reads the membership from its buckets. */
export function readMembershipRows(source: MembershipRowSource): ReadRowsResult {
  const members: ClusterMember[] = []
  for (const [key, value] of source.rows('members')) {
    const member = parseMember(toText(value))
    if (member === undefined || idToHex(member.id) !== key) {
      return {
        kind: 'unreadable',
        reason: `the row ${key} of bucket members is not a valid member`,
      }
    }
    members.push(member)
  }
  const removed: MemberId[] = []
  for (const [key] of source.rows('members_removed')) {
    const id = parseHexId(key)
    if (id === undefined) {
      return {
        kind: 'unreadable',
        reason: `the row ${key} of bucket members_removed is not a valid id`,
      }
    }
    removed.push(memberId(id))
  }
  const cluster = new Map(source.rows('cluster'))
  const versionRow = cluster.get(VERSION_KEY)
  const version = versionRow === undefined ? undefined : parseVersion(toText(versionRow))
  const downgradeRow = cluster.get(DOWNGRADE_KEY)
  const downgrade = downgradeRow === undefined ? undefined : readDowngrade(toText(downgradeRow))
  return { kind: 'read', stored: { members, removed, version }, downgrade }
}
