import { type ArchivedEntry, decodeLogFile } from '../backup/archived-log.js'
import { backupsAmong, type SharedName, sharedName } from '../backup/backup-names.js'
import type { BackupTarget } from '../backup/backup-target.js'
import { type Line, linesAmong, type Seen } from '../backup/lines.js'
import { DamagedBackup, readSummed } from '../backup/summed.js'
import { CommandFailure } from '../command-line/command-failure.js'

async function entriesOf(
  target: BackupTarget,
  name: string,
): Promise<ReadonlyMap<number, ArchivedEntry['entry']>> {
  try {
    const content = await readSummed(target.read(name), name)
    const { entries } = decodeLogFile(content, { name, cluster: undefined })
    return new Map(entries.map(({ entry }) => [entry.index, entry]))
  } catch (error) {
    // A corrupt file proves nothing here. If the restore needs it, the restore reports it.
    if (error instanceof DamagedBackup) return new Map()
    throw error
  }
}

/**
 * Whether two timelines archived the same entries, as members of one cluster do. Member and cluster
 * ids cannot prove that, because they are derived from names and URLs. Each request has a unique
 * id, so an entry in both archives is proof. False if the archives do not overlap.
 */
async function shareEntries(target: BackupTarget, one: Line, other: Line): Promise<boolean> {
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
function pathOf(location: string, shared: SharedName): string {
  const [address = '', query] = location.startsWith('s3://') ? location.split('?', 2) : [location]
  const path = `${address.replace(/\/+$/, '')}/${sharedName(shared)}`
  return query === undefined ? path : `${path}?${query}`
}

/** Lists the paths that select each timeline, one per line, newest first. */
function choicesAmong(timelines: readonly Line[], location: string): string {
  const newest = timelines.flatMap(({ member, chain, places }) => {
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
export async function chooseLines(
  target: BackupTarget,
  names: readonly string[],
  { location, only }: { readonly location: string; readonly only: SharedName | undefined },
): Promise<readonly Line[]> {
  const files = backupsAmong(names)
  const seen = new Map<string, Seen>()
  for (const { name } of files.starts) {
    const content = await readSummed(target.read(name), name)
    seen.set(name, (JSON.parse(content.toString()) as { readonly seen: Seen }).seen)
  }
  const timelines = linesAmong(files, seen, only)
  const clusters: Line[][] = []
  for (const timeline of timelines) {
    let own: Line[] | undefined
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
