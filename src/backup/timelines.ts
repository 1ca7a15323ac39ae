import { isSameMember } from './chains.js'
import { type BackupFiles, type LogName, type PositionName, storeName } from './file-names.js'

/** The part of a WAL archive file that belongs to a timeline. */
export interface TimelineLog extends LogName {
  /** Entries after this index belong to another timeline. */
  readonly to: number
}

/** One history of a member: a chain together with all its ancestors. */
export interface Timeline {
  /** The owner of its last chain. */
  readonly member: string
  readonly chain: string
  /** Its first chain. Timelines with the same root forked from one history. */
  readonly root: string
  /** The positions whose backend snapshot exists, in log order. */
  readonly positions: readonly PositionName[]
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

function link(
  nodes: readonly ChainNode[],
  files: BackupFiles,
  seen: ReadonlyMap<string, ChainEnds>,
): void {
  for (const node of nodes) {
    const start = files.starts.find(
      ({ member, chain }) => member === node.member && chain === node.chain,
    )
    if (start === undefined) {
      node.parent = guessedParent(node, nodes)
      continue
    }
    const parents = nodes.filter(
      (other) => other.chain === start.parent && isSameMember(other.member, node.member),
    )
    // Under earlier versions, copies of a directory continued the same chain, so the parent may be
    // ambiguous.
    const only = parents.length === 1 ? parents[0] : undefined
    const found = parents.find((other) => other.member === node.member) ?? only
    node.parent = found && { node: found, last: start.last }
    node.seen = seen.get(start.name) ?? {}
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

function timelineTo(node: ChainNode, saved: ReadonlySet<string>): Timeline {
  const path = pathTo(node)
  const places: PositionName[] = []
  const logs: TimelineLog[] = []
  let setMs = 0
  for (const [at, { logs: own, positions: ownPositions }] of path.entries()) {
    const to = path[at + 1]?.parent?.last ?? Number.POSITIVE_INFINITY
    for (const log of own) if (log.first <= to) logs.push({ ...log, to })
    for (const position of ownPositions) {
      if (position.index <= to && saved.has(storeName(position.member, position.timeMs)))
        places.push(position)
    }
    const last = own.findLast(({ first }) => first <= to)
    const newest = ownPositions.findLast(({ index }) => index <= to)
    if (newest !== undefined && newest.index >= (last?.last ?? 0)) setMs = newest.setMs
    else if (last !== undefined) setMs = last.setMs
  }
  const { member, chain } = node
  return { member, chain, root: path[0]?.key ?? node.key, positions: places, logs, setMs }
}

/**
 * Finds the timelines in backup files: one per member, and more if a data directory was copied and
 * both copies kept running. A timeline that was abandoned by rolling a directory back is omitted,
 * unless `only` selects it.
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
  const saved = new Set(files.stores.map(({ name }) => name))
  return ends
    .filter((node) => !ends.some((other) => other !== node && isAbandoned(node, other)))
    .map((node) => timelineTo(node, saved))
    .filter((timeline) => timeline.positions.length > 0)
}
