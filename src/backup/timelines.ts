import { isSameMember } from './chains.js'
import {
  type BackupFiles,
  type LogName,
  type PositionName,
  type StartName,
  storeName,
} from './file-names.js'
import type { ArchivedEntry } from './wal-archive-format.js'

/** The part of a WAL archive file that belongs to a timeline. */
export interface TimelineLog extends LogName {
  /** Entries after this index belong to another timeline. */
  readonly to: number
}

/** A position whose backend snapshot exists. */
export interface TimelinePosition extends PositionName {
  /** The name of the snapshot. */
  readonly store: string
}

/** One history of a member: a chain together with all its ancestors. */
export interface Timeline {
  /** The owner of its last chain. */
  readonly member: string
  readonly chain: string
  /** Its last chain, as `MEMBER-CHAIN`. */
  readonly key: string
  /** The last index of that chain. */
  readonly end: number
  /** For the key of each of its chains, the index up to which the chain belongs to it. */
  readonly chains: ReadonlyMap<string, number>
  /** Whether it had ended before a rollback of the data directory forked from it. */
  readonly isAbandoned: boolean
  /** Its first chain. Timelines with the same root forked from one history. */
  readonly root: string
  /** In log order. */
  readonly positions: readonly TimelinePosition[]
  readonly logs: readonly TimelineLog[]
  /** Sum of all clock steps at its end, ms. */
  readonly setMs: number
}

/** The content of a start file: the last index of each chain at that time, by `MEMBER-CHAIN`. */
export type ChainEnds = Readonly<Record<string, number>>

interface ChainNode {
  readonly key: string
  readonly member: string
  readonly chain: string
  readonly logs: readonly LogName[]
  readonly positions: readonly PositionName[]
  /** The first entry after its starting point. `end` is its last entry. */
  readonly first: number
  readonly end: number
  parent: { readonly node: ChainNode; readonly last: number } | undefined
  /** Undefined for a chain that an earlier version wrote. */
  seen: ChainEnds | undefined
}

function chainNodes(all: BackupFiles): readonly ChainNode[] {
  const chains = new Map<string, { logs: LogName[]; positions: PositionName[] }>()
  const filesOf = (file: LogName | PositionName) => {
    const key = `${file.member}-${file.chain}`
    const files = chains.get(key) ?? { logs: [], positions: [] }
    chains.set(key, files)
    return files
  }
  for (const log of all.logs) filesOf(log).logs.push(log)
  for (const position of all.positions) filesOf(position).positions.push(position)
  return [...chains].map(([key, files]) => {
    const at = key.lastIndexOf('-')
    const inOrder = files.positions.sort((a, b) => a.index - b.index || a.timeMs - b.timeMs)
    return {
      key,
      member: key.slice(0, at),
      chain: key.slice(at + 1),
      logs: files.logs,
      positions: inOrder,
      parent: undefined,
      seen: undefined,
      first: Math.min(files.logs[0]?.first ?? Infinity, (inOrder[0]?.index ?? Infinity) + 1),
      end: files.logs.reduce((end, { last }) => Math.max(end, last), inOrder.at(-1)?.index ?? 0),
    }
  })
}

/**
 * Infers the parent of a chain without a start file, which earlier versions did not write. A data
 * directory had consecutive chains with gaps between them. If other chains overlap this one, the
 * directory was rolled back and the fork point is unknown, so the chain gets no parent.
 */
function guessedParent(node: ChainNode, nodes: readonly ChainNode[]): ChainNode['parent'] {
  const last = node.first - 1
  const others = nodes.filter((other) => other !== node && other.member === node.member)
  if (others.some(({ first, end }) => first <= last && end > last)) return undefined
  const before = others.filter(({ end }) => end <= last).sort((a, b) => b.end - a.end)[0]
  return before && { node: before, last }
}

/** The chain that a start file continues, or its nearest ancestor that has files. */
function recordedParent(
  node: ChainNode,
  start: StartName,
  {
    nodes,
    starts,
  }: { readonly nodes: readonly ChainNode[]; readonly starts: readonly StartName[] },
): ChainNode['parent'] {
  const isOwn = ({ member }: { readonly member: string }) => isSameMember(member, node.member)
  const visited = new Set<StartName>()
  for (let at: StartName | undefined = start; at !== undefined && !visited.has(at); ) {
    visited.add(at)
    const { parent, hasGap }: StartName = at
    const parents = nodes.filter((other) => other.chain === parent && isOwn(other))
    // Under earlier versions, copies of a directory continued the same chain, so the parent may be
    // ambiguous.
    const only = parents.length === 1 ? parents[0] : undefined
    const found = parents.find((other) => other.member === node.member) ?? only
    if (found !== undefined) {
      // A gap is not a fork, so the parent's files still count even if a crash kept them out of the
      // recorded position.
      const seenEnd = hasGap ? (node.seen?.[found.key] ?? 0) : 0
      return { node: found, last: Math.max(at.last, seenEnd) }
    }
    at = starts.find((other) => other.chain === parent && isOwn(other))
  }
  // Retention removes a chain that never got a snapshot. Nothing is replayed across a gap anyway.
  return start.hasGap ? guessedParent(node, nodes) : undefined
}

function link(
  nodes: readonly ChainNode[],
  { starts }: BackupFiles,
  seen: ReadonlyMap<string, ChainEnds>,
): void {
  for (const node of nodes) {
    const start = starts.find(({ member, chain }) => member === node.member && chain === node.chain)
    node.seen = start && (seen.get(start.name) ?? {})
    node.parent = start
      ? recordedParent(node, start, { nodes, starts })
      : guessedParent(node, nodes)
  }
}

/** The ancestors of a chain from the root, followed by the chain itself. */
function pathTo(node: ChainNode): readonly ChainNode[] {
  const path: ChainNode[] = []
  for (let at: ChainNode | undefined = node; at !== undefined; at = at.parent?.node) {
    if (path.includes(at)) break
    path.unshift(at)
  }
  return path
}

/** Whether a timeline had ended before another one forked from it. */
function isAbandoned(node: ChainNode, other: ChainNode): boolean {
  const [path, others] = [pathTo(node), pathTo(other)]
  if (path[0] !== others[0]) return false
  return others.some((one) => {
    if (path.includes(one)) return false
    return one.seen !== undefined && (one.seen[node.key] ?? -1) >= node.end
  })
}

function timelineTo(
  node: ChainNode,
  stores: ReadonlyMap<string, string>,
): Omit<Timeline, 'isAbandoned'> {
  const path = pathTo(node)
  const positions: TimelinePosition[] = []
  const chains = new Map<string, number>()
  const logs: TimelineLog[] = []
  let setMs = 0
  for (const [at, { key, logs: own, positions: ownPositions }] of path.entries()) {
    const to = path[at + 1]?.parent?.last ?? Number.POSITIVE_INFINITY
    chains.set(key, to)
    for (const log of own) if (log.first <= to) logs.push({ ...log, to })
    for (const position of ownPositions) {
      const store = stores.get(storeName(position.member, position.timeMs))
      if (position.index <= to && store !== undefined) positions.push({ ...position, store })
    }
    const last = own.findLast(({ first }) => first <= to)
    const newest = ownPositions.findLast(({ index }) => index <= to)
    if (newest !== undefined && newest.index >= (last?.last ?? 0)) setMs = newest.setMs
    else if (last !== undefined) setMs = last.setMs
  }
  const { member, chain, key, end } = node
  return { member, chain, key, end, chains, root: path[0]?.key ?? key, positions, logs, setMs }
}

/**
 * Finds the timelines in backup files: one per member, and more if a data directory was copied
 * or rolled back. With `only`, finds those that end in the selected chains.
 */
export function findTimelines(
  files: BackupFiles,
  seen: ReadonlyMap<string, ChainEnds>,
  only?: { readonly member: string; readonly chain: string | undefined },
): readonly Timeline[] {
  const nodes = chainNodes(files)
  link(nodes, files, seen)
  const named = nodes.filter(
    ({ member, chain }) =>
      only === undefined ||
      (member === only.member && (only.chain === undefined || chain === only.chain)),
  )
  const ends = named.filter(
    (node) => !named.some(({ parent }) => parent?.node === node && parent.last >= node.end),
  )
  const stores = new Map(files.stores.map((one) => [storeName(one.member, one.timeMs), one.name]))
  return ends.map((node) => ({
    ...timelineTo(node, stores),
    isAbandoned: ends.some((other) => other !== node && isAbandoned(node, other)),
  }))
}

/** Reads WAL archive files, as `BackupReader` does. */
export interface ArchiveSource {
  archived(log: LogName): Promise<{ readonly entries: readonly ArchivedEntry[] } | undefined>
  readonly needsKey: ReadonlyMap<string, string>
}

/** Whether two timelines have one history. `unknown` if their archives prove nothing. */
export type Relation = 'same' | 'different' | 'unknown'

/**
 * Member and cluster ids cannot tell clusters apart, because they are derived from names and URLs.
 * Each request has a unique id, so an entry in both archives is proof, also for all earlier ones.
 */
async function compareFiles(
  reader: ArchiveSource,
  ours: TimelineLog,
  theirs: TimelineLog,
): Promise<Relation> {
  const others = (await reader.archived(theirs))?.entries ?? []
  let relation: Relation = 'unknown'
  for (const { entry } of (await reader.archived(ours))?.entries ?? []) {
    const twin = others[entry.index - theirs.first]?.entry
    if (twin === undefined || entry.index > Math.min(ours.to, theirs.to)) continue
    if (twin.term !== entry.term || Buffer.compare(twin.data, entry.data) !== 0) return 'different'
    if (entry.type === 'EntryNormal' && entry.data.length > 0) relation = 'same'
  }
  return relation
}

const continues = (one: Timeline, other: Timeline): boolean =>
  (one.chains.get(other.key) ?? -1) >= other.end

/** Compares the overlapping files of two timelines, newest first, until a pair decides. */
export async function relationOf(
  reader: ArchiveSource,
  one: Timeline,
  other: Timeline,
): Promise<Relation> {
  if (continues(one, other) || continues(other, one)) return 'same'
  const [left, right] = [[...one.logs], [...other.logs]]
  for (;;) {
    const [ours, theirs] = [left.at(-1), right.at(-1)]
    // What two branches have in common before their fork proves nothing.
    if (ours === undefined || theirs === undefined || ours.name === theirs.name)
      return one.root === other.root ? 'different' : 'unknown'
    if (ours.first <= theirs.last && theirs.first <= ours.last) {
      const relation = await compareFiles(reader, ours, theirs)
      if (relation !== 'unknown') return relation
      // Another cluster in the same location may use another key.
      if (reader.needsKey.has(ours.name) || reader.needsKey.has(theirs.name)) return 'unknown'
    }
    if (ours.first >= theirs.first) left.pop()
    else right.pop()
  }
}
