import { type BackupFiles, type LogName, type PlaceName, storeName } from './backup-names.js'
import { isSameMember } from './chain-starts.js'

/** A file of the log as far as a line goes through it. */
export interface LineLog extends LogName {
  /** Entries behind this one are of another branch. */
  readonly to: number
}

/** One history: a chain with all that it goes on from. */
export interface Line {
  /** Of its last chain. */
  readonly member: string
  readonly chain: string
  /** Where it begins; lines with the same one were one history once. */
  readonly root: string
  /** Those whose store is there, in the order of the log. */
  readonly places: readonly PlaceName[]
  readonly logs: readonly LineLog[]
  /** By how much the clock had been set in all at its end, ms. */
  readonly setMs: number
}

/** What a chain's start file says: how far each chain had come then, by `MEMBER-CHAIN`. */
export type Seen = Readonly<Record<string, number>>

interface Node {
  readonly key: string
  readonly member: string
  readonly chain: string
  readonly logs: readonly LogName[]
  readonly places: readonly PlaceName[]
  /** The first entry behind what it goes on from, and its last one. */
  readonly first: number
  readonly end: number
  parent: { readonly node: Node; readonly last: number } | undefined
  /** Undefined for a chain of an earlier version. */
  seen: Seen | undefined
}

function nodesAmong({ logs, places }: BackupFiles): readonly Node[] {
  const chains = new Map<string, { logs: LogName[]; places: PlaceName[] }>()
  const filesOf = (file: LogName | PlaceName) => {
    const key = `${file.member}-${file.chain}`
    const files = chains.get(key) ?? { logs: [], places: [] }
    chains.set(key, files)
    return files
  }
  for (const log of logs) filesOf(log).logs.push(log)
  for (const place of places) filesOf(place).places.push(place)
  return [...chains].map(([key, files]) => {
    const at = key.lastIndexOf('-')
    const inOrder = files.places.sort((a, b) => a.index - b.index || a.timeMs - b.timeMs)
    return {
      key,
      member: key.slice(0, at),
      chain: key.slice(at + 1),
      logs: files.logs,
      places: inOrder,
      parent: undefined,
      seen: undefined,
      first: Math.min(files.logs[0]?.first ?? Infinity, (inOrder[0]?.index ?? Infinity) + 1),
      end: files.logs.reduce((end, { last }) => Math.max(end, last), inOrder.at(-1)?.index ?? 0),
    }
  })
}

/**
 * What a chain goes on from that has no start file: earlier versions wrote none. One directory had
 * one chain after another, with a gap between them. Where others have the same entries too, the
 * directory was put back to an earlier state, and from where on they differ is not known: then it
 * stands alone.
 */
function guessedParent(node: Node, nodes: readonly Node[]): Node['parent'] {
  const last = node.first - 1
  const others = nodes.filter((other) => other !== node && other.member === node.member)
  if (others.some(({ first, end }) => first <= last && end > last)) return undefined
  const before = others.filter(({ end }) => end <= last).sort((a, b) => b.end - a.end)[0]
  return before && { node: before, last }
}

function link(nodes: readonly Node[], files: BackupFiles, seen: ReadonlyMap<string, Seen>): void {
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
    // Copies that earlier versions ran went on with the same chain: then it may be any of them.
    const only = parents.length === 1 ? parents[0] : undefined
    const found = parents.find((other) => other.member === node.member) ?? only
    node.parent = found && { node: found, last: start.last }
    node.seen = seen.get(start.name) ?? {}
  }
}

/** From the first chain to this one. */
function pathTo(node: Node): readonly Node[] {
  const path: Node[] = []
  for (let at: Node | undefined = node; at !== undefined; at = at.parent?.node) {
    if (path.includes(at)) break
    path.unshift(at)
  }
  return path
}

/** Whether a history ended before another one began behind a part of it. */
function isLeft(node: Node, other: Node): boolean {
  const [path, others] = [pathTo(node), pathTo(other)]
  if (path[0] !== others[0]) return false
  return others.some((one) => {
    if (path.includes(one)) return false
    return one.seen !== undefined && (one.seen[node.key] ?? -1) >= node.end
  })
}

function lineTo(node: Node, saved: ReadonlySet<string>): Line {
  const path = pathTo(node)
  const places: PlaceName[] = []
  const logs: LineLog[] = []
  let setMs = 0
  for (const [at, { logs: own, places: ownPlaces }] of path.entries()) {
    const to = path[at + 1]?.parent?.last ?? Number.POSITIVE_INFINITY
    for (const log of own) if (log.first <= to) logs.push({ ...log, to })
    for (const place of ownPlaces) {
      if (place.index <= to && saved.has(storeName(place.member, place.timeMs))) places.push(place)
    }
    const last = own.findLast(({ first }) => first <= to)
    const newest = ownPlaces.findLast(({ index }) => index <= to)
    if (newest !== undefined && newest.index >= (last?.last ?? 0)) setMs = newest.setMs
    else if (last !== undefined) setMs = last.setMs
  }
  const { member, chain } = node
  return { member, chain, root: path[0]?.key ?? node.key, places, logs, setMs }
}

/**
 * The histories that files of backups have: one for each member that saved them, and more where a
 * data directory was copied and both went on. What was left when a directory was put back to an
 * earlier state is none, unless `only` names it.
 */
export function linesAmong(
  files: BackupFiles,
  seen: ReadonlyMap<string, Seen>,
  only?: { readonly member: string; readonly chain: string | undefined },
): readonly Line[] {
  const nodes = nodesAmong(files)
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
    .filter((node) => !ends.some((other) => other !== node && isLeft(node, other)))
    .map((node) => lineTo(node, saved))
    .filter(({ places }) => places.length > 0)
}
