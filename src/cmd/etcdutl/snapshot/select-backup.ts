import type { BackupTarget } from '../../../backup/backup-target.js'
import { CorruptBackupError, readVerified } from '../../../backup/checksum.js'
import { formatNamePrefix, groupBackupFiles, type NamePrefix } from '../../../backup/file-names.js'
import { type ChainEnds, findTimelines, type Timeline } from '../../../backup/timelines.js'
import { type ArchivedEntry, decodeLogFile } from '../../../backup/wal-archive-format.js'
import { CommandFailure } from '../../../cli/command-failure.js'

async function entriesOf(
  target: BackupTarget,
  name: string,
): Promise<ReadonlyMap<number, ArchivedEntry['entry']>> {
  try {
    const content = await readVerified(target.read(name), name)
    const { entries } = decodeLogFile(content, { name, cluster: undefined })
    return new Map(entries.map(({ entry }) => [entry.index, entry]))
  } catch (error) {
    // A corrupt file proves nothing here. If the restore needs it, the restore reports it.
    if (error instanceof CorruptBackupError) return new Map()
    throw error
  }
}

/**
 * Whether two timelines archived the same entries, as members of one cluster do. Member and cluster
 * ids cannot prove that, because they are derived from names and URLs. Each request has a unique
 * id, so an entry in both archives is proof. False if the archives do not overlap.
 */
async function shareEntries(
  target: BackupTarget,
  one: Timeline,
  other: Timeline,
): Promise<boolean> {
  for (const ours of one.logs.toReversed()) {
    const theirs = other.logs.findLast((log) => log.first <= ours.last && log.last >= ours.first)
    if (theirs === undefined) continue
    const known = await entriesOf(target, theirs.name)
    let isProven = false
    for (const [index, { term, type, data }] of await entriesOf(target, ours.name)) {
      const twin = known.get(index)
      if (twin === undefined || index > ours.to || index > theirs.to) continue
      if (twin.term !== term || Buffer.compare(twin.data, data) !== 0) return false
      isProven ||= type === 'EntryNormal' && data.length > 0
    }
    if (isProven) return true
  }
  return false
}

/** Appends the file name prefix of a member or chain to `location`. */
function pathOf(location: string, shared: NamePrefix): string {
  const [address = '', query] = location.startsWith('s3://') ? location.split('?', 2) : [location]
  const path = `${address.replace(/\/+$/, '')}/${formatNamePrefix(shared)}`
  return query === undefined ? path : `${path}?${query}`
}

/** Lists the paths that select each timeline, one per line, newest first. */
function choicesAmong(timelines: readonly Timeline[], location: string): string {
  const newest = timelines.flatMap(({ member, chain, positions: places }) => {
    const last = places.at(-1)
    const isAlone = timelines.every(
      (timeline) => timeline.chain === chain || timeline.member !== member,
    )
    return last === undefined
      ? []
      : [{ last, shared: { member, chain: isAlone ? undefined : chain } }]
  })
  return newest
    .sort((a, b) => b.last.timeMs - a.last.timeMs)
    .map(({ last: { revision, timeMs }, shared }) => {
      const time = new Date(timeMs).toISOString()
      return `\n  ${pathOf(location, shared)}  (revision ${revision} of ${time})`
    })
    .join('')
}

/**
 * The timelines in these files, one per member, if they all belong to one cluster. Throws if they
 * may be from several clusters or the history has forked, because a restore could then pick the
 * wrong state. The error lists the paths to use instead of `location`.
 */
export async function chooseTimelines(
  target: BackupTarget,
  names: readonly string[],
  { location, only }: { readonly location: string; readonly only: NamePrefix | undefined },
): Promise<readonly Timeline[]> {
  const files = groupBackupFiles(names)
  const seen = new Map<string, ChainEnds>()
  for (const { name } of files.starts) {
    const content = await readVerified(target.read(name), name)
    seen.set(name, (JSON.parse(content.toString()) as { readonly seen: ChainEnds }).seen)
  }
  const timelines = findTimelines(files, seen, only)
  const clusters: Timeline[][] = []
  for (const timeline of timelines) {
    let own: Timeline[] | undefined
    for (const cluster of clusters) {
      for (const other of cluster) {
        if (own === undefined && (await shareEntries(target, timeline, other))) own = cluster
      }
    }
    if (own === undefined) clusters.push([timeline])
    else own.push(timeline)
  }
  if (clusters.length < 2) return timelines
  const isOne = [
    new Set(timelines.map(({ root }) => root)),
    new Set(timelines.map(({ member }) => member)),
  ].some(({ size }) => size === 1)
  const problem = isOne
    ? 'a forked timeline, as caused by copying or rolling back a data directory'
    : 'backups that may be from different clusters'
  const choices = choicesAmong(
    clusters.flatMap(([first]) => first ?? []),
    location,
  )
  throw new CommandFailure(`${location} has ${problem}: specify one of them${choices}`)
}
