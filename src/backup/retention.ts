import {
  type BackupFiles,
  type LogName,
  type PositionName,
  type StartName,
  type StoreName,
  storeName,
} from './file-names.js'

/** Orders snapshots, newest last. Those dated in the future come first: the clock was set back. */
export function byAge(stores: readonly StoreName[], nowMs: number): readonly StoreName[] {
  const isAhead = ({ timeMs }: StoreName): boolean => timeMs > nowMs
  return [...stores.filter(isAhead), ...stores.filter((store) => !isAhead(store))]
}

interface Retention {
  /** Only this member's files may be removed. */
  readonly member: string
  /** Number of backend snapshots to keep. */
  readonly retention: number
  /** The chain that is being written. */
  readonly chain: string | undefined
  readonly nowMs: number
  /** The entries from this index on are kept even if no snapshot needs them. */
  readonly keptFrom?: number | undefined
}

/**
 * Returns the files of one member that can be deleted: all but the newest snapshots, and the WAL
 * archive files that none of those needs. `all` may include files from other copies of the data
 * directory: a timeline may start at their snapshots while those are among the newest.
 */
export function expiredFiles(all: BackupFiles, options: Retention): readonly string[] {
  const { member, retention, chain, nowMs, keptFrom = Number.POSITIVE_INFINITY } = options
  const isOwn = (file: { readonly member: string }): boolean => file.member === member
  const [stores, positions, logs, starts] = [
    all.stores.filter(isOwn),
    all.positions.filter(isOwn),
    all.logs.filter(isOwn),
    all.starts.filter(isOwn),
  ] as const
  const newestOf = (some: readonly StoreName[]) => byAge(some, nowMs).slice(-retention)
  const kept = new Set(newestOf(stores).map(({ timeMs }) => timeMs))
  const keptPositions = positions.filter(({ timeMs }) => kept.has(timeMs))
  const newestOfAll = new Set(newestOf(all.stores).map((one) => storeName(one.member, one.timeMs)))
  const before = all.positions.filter(
    (position) => !isOwn(position) && newestOfAll.has(storeName(position.member, position.timeMs)),
  )
  const newest = new Map(logs.map((log) => [log.chain, log]))
  const firstOf = new Map(
    [...newest.keys()].map((one) => [
      one,
      firstNeeded(one, [...keptPositions, ...before], all.starts),
    ]),
  )
  const isNeeded = (log: LogName): boolean => {
    if (log.last >= keptFrom) return true
    const first = firstOf.get(log.chain)
    if (first === undefined) return log.chain === chain
    // Keep the newest file even if nothing was written since: a restore reads the cluster id from
    // it.
    return log.last > first || log === newest.get(log.chain)
  }
  const neededLogs = new Set(logs.filter(isNeeded))
  const liveChains = new Set([
    chain,
    ...[...neededLogs, ...keptPositions].map((file) => file.chain),
  ])
  // The start files of all descendants stay too. They link the entries after a gap to an earlier
  // snapshot, and keep the abandoned branch of a fork from counting as current again.
  for (const id of liveChains)
    for (const start of starts) if (start.parent === id) liveChains.add(start.chain)
  return [
    ...stores.filter(({ timeMs }) => !kept.has(timeMs)),
    ...positions.filter(({ timeMs }) => !kept.has(timeMs)),
    ...logs.filter((log) => !neededLogs.has(log)),
    ...starts.filter((start) => !liveChains.has(start.chain)),
  ].map(({ name }) => name)
}

/**
 * The index after which the entries of a chain are needed: that of the oldest given snapshot in the
 * chain or in an ancestor. Undefined if there is none. An ancestor before a gap counts, because
 * another member's archive may fill that gap, and may need these entries to fill its own.
 */
function firstNeeded(
  chain: string,
  positions: readonly PositionName[],
  starts: readonly StartName[],
): number | undefined {
  const parents = new Map(starts.map((start) => [start.chain, start]))
  let first: number | undefined
  let [at, last]: [string | undefined, number] = [chain, Number.POSITIVE_INFINITY]
  for (const seen = new Set<string>(); at !== undefined && !seen.has(at); ) {
    seen.add(at)
    for (const position of positions) {
      if (position.chain !== at || position.index > last) continue
      first = Math.min(first ?? position.index, position.index)
    }
    const before = parents.get(at)
    if (before?.hasGap === false) last = Math.min(last, before.last)
    at = before?.parent
  }
  return first
}
