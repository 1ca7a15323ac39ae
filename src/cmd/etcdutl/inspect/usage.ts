import { textFromBytes } from '../../../base/bytes/byte-text.js'
import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import { pathPrefix } from '../../../base/path-prefix.js'
import { parseLeaseRow } from '../../../core/lease/lease-row.js'
import { readStoredMetadata } from '../../../core/mvcc/stored-key-value.js'
import { rowOf } from '../backend/offline-store.js'
import { counterOf, type StoredRows, valueAt } from '../backend/stored-rows.js'
import { parseKubernetesKey } from './kubernetes-key.js'

/** The space used by one key and all its revisions. */
export interface KeyUse {
  readonly key: string
  readonly revisions: number
  /** Size of all revisions. */
  readonly bytes: number
  /** Size of the latest revision; 0 for a deleted key. */
  readonly currentBytes: number
}

/** The space used by the keys under one prefix. */
export interface PrefixUse {
  readonly prefix: string
  /** Number of live keys. */
  readonly keys: number
  readonly revisions: number
  readonly bytes: number
  readonly currentBytes: number
}

/** A histogram bucket of live keys by the size of their latest revision. */
interface SizeClass {
  readonly upToBytes: number | undefined
  readonly keys: number
  readonly bytes: number
}

interface LeaseUse {
  readonly id: string
  readonly ttl: number
  readonly keys: number
}

export interface StoreUse {
  readonly revision: number
  /** -1 = never compacted. */
  readonly compactRevision: number
  readonly keys: number
  readonly deletedKeys: number
  readonly revisions: number
  readonly tombstones: number
  readonly bytes: number
  readonly currentBytes: number
  /** All prefixes, largest first. */
  readonly prefixes: readonly PrefixUse[]
  /** Usage by resource and by namespace. Empty if there are no Kubernetes keys. */
  readonly kubernetes: {
    readonly resources: readonly PrefixUse[]
    readonly namespaces: readonly PrefixUse[]
  }
  readonly sizes: readonly SizeClass[]
  readonly largest: readonly KeyUse[]
  readonly mostRevised: readonly KeyUse[]
  readonly leases: {
    readonly count: number
    readonly keys: number
    readonly top: readonly LeaseUse[]
  }
}

export interface UsageOptions {
  /** Path segments per prefix: `/registry/pods/` has two. */
  readonly depth: number
  /** Number of keys and leases to list. */
  readonly top: number
}

const SIZES = [100, 1000, 10_000, 100_000, 1_000_000] as const

interface Seen {
  revisions: number
  bytes: number
  currentBytes: number
  lease: bigint
}

/** Scans the whole backend once. Keeps an entry for each key in memory. */
export async function measureStore(store: StoredRows, options: UsageOptions): Promise<StoreUse> {
  const seen = new Map<string, Seen>()
  let [revision, revisions, tombstones, bytes] = [1, 0, 0, 0]
  for await (const entry of store.rows('key')) {
    const row = rowOf(entry)
    if (row === undefined) continue
    const { key, lease } = readStoredMetadata(row.value)
    const rowBytes = entry.key.length + entry.value.length
    const use = seen.get(key) ?? { revisions: 0, bytes: 0, currentBytes: 0, lease: 0n }
    use.revisions += 1
    use.bytes += rowBytes
    use.currentBytes = row.isTombstone ? 0 : rowBytes
    use.lease = row.isTombstone ? 0n : lease
    seen.set(key, use)
    revision = row.main
    revisions += 1
    bytes += rowBytes
    if (row.isTombstone) tombstones += 1
  }
  const compacted = await valueAt(store, 'meta', 'finishedCompactRev')
  const live = [...seen.values()].filter(({ currentBytes }) => currentBytes > 0)
  const uses = [...seen].map(([key, use]) => ({ ...use, key }))
  return {
    revision,
    revisions,
    tombstones,
    bytes,
    compactRevision: compacted === undefined ? -1 : counterOf(compacted),
    keys: live.length,
    deletedKeys: seen.size - live.length,
    currentBytes: sum(live.map(({ currentBytes }) => currentBytes)),
    prefixes: groupsIn(uses, (key) => pathPrefix(key, options.depth)),
    kubernetes: {
      resources: groupsIn(uses, (key) => parseKubernetesKey(key)?.resource),
      namespaces: groupsIn(uses, (key) => parseKubernetesKey(key)?.namespace),
    },
    sizes: sizesIn(live),
    largest: topOf(uses, options.top, ({ currentBytes }) => currentBytes),
    mostRevised: topOf(
      uses.filter((use) => use.revisions > 1),
      options.top,
      (use) => use.revisions,
    ),
    leases: await leasesIn(store, live, options.top),
  }
}

const textFromLatin1 = (key: string): string => textFromBytes(bytesFromLatin1(key))

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0)

function topOf(
  uses: readonly KeyUse[],
  count: number,
  rank: (use: KeyUse) => number,
): readonly KeyUse[] {
  const ranked = uses.toSorted((a, b) => rank(b) - rank(a)).slice(0, count)
  return ranked.map(({ key, revisions, bytes, currentBytes }) => {
    return { key: textFromLatin1(key), revisions, bytes, currentBytes }
  })
}

/** Totals by group, the largest first. Keys without a group are left out. */
function groupsIn(
  uses: readonly KeyUse[],
  groupOf: (key: string) => string | undefined,
): readonly PrefixUse[] {
  const found = new Map<string, { -readonly [Field in keyof PrefixUse]: PrefixUse[Field] }>()
  for (const { key, revisions, bytes, currentBytes } of uses) {
    const prefix = groupOf(key)
    if (prefix === undefined) continue
    const all = found.get(prefix) ?? {
      prefix: textFromLatin1(prefix),
      keys: 0,
      revisions: 0,
      bytes: 0,
      currentBytes: 0,
    }
    all.keys += currentBytes > 0 ? 1 : 0
    all.revisions += revisions
    all.bytes += bytes
    all.currentBytes += currentBytes
    found.set(prefix, all)
  }
  return [...found.values()].sort((a, b) => b.bytes - a.bytes)
}

function sizesIn(live: readonly Seen[]): readonly SizeClass[] {
  return [...SIZES, undefined].map((upToBytes, at) => {
    const above = at === 0 ? 0 : (SIZES[at - 1] ?? 0)
    const own = live.filter(({ currentBytes: size }) => {
      return size > above && (upToBytes === undefined || size <= upToBytes)
    })
    return { upToBytes, keys: own.length, bytes: sum(own.map(({ currentBytes }) => currentBytes)) }
  })
}

async function leasesIn(
  store: StoredRows,
  live: readonly Seen[],
  top: number,
): Promise<StoreUse['leases']> {
  const attached = new Map<bigint, number>()
  for (const { lease } of live) attached.set(lease, (attached.get(lease) ?? 0) + 1)
  const leases: LeaseUse[] = []
  for await (const { value } of store.rows('lease')) {
    const { ID, TTL } = parseLeaseRow(value)
    const id = BigInt.asUintN(64, ID).toString(16)
    leases.push({ id, ttl: TTL, keys: attached.get(ID) ?? 0 })
  }
  return {
    count: leases.length,
    keys: sum(leases.map(({ keys }) => keys)),
    top: leases.sort((a, b) => b.keys - a.keys).slice(0, top),
  }
}
