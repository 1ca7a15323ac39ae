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
    // A file that cannot be read proves nothing here. A restore that needs it reports it.
    if (error instanceof DamagedBackup) return new Map()
    throw error
  }
}

/**
 * Whether two members archived the same entries, as members of one cluster do. Ids of members and
 * clusters do not show it: they follow from names and URLs. Each request in the log has a unique
 * id, so one that is in both archives is proof. False also when no entry is in both.
 */
async function haveOneLog(target: BackupTarget, one: Line, other: Line): Promise<boolean> {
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

/** `location` with the common beginning of some files behind it. */
function pathOf(location: string, shared: SharedName): string {
  const [address = '', query] = location.startsWith('s3://') ? location.split('?', 2) : [location]
  const path = `${address.replace(/\/+$/, '')}/${sharedName(shared)}`
  return query === undefined ? path : `${path}?${query}`
}

/** What to name in place of `location`, one a line, the newest first. */
function choicesAmong(lines: readonly Line[], location: string): string {
  const newest = lines.flatMap(({ member, chain, places }) => {
    const last = places.at(-1)
    const isAlone = lines.every((line) => line.chain === chain || line.member !== member)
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
 * The histories in these files that are of one cluster: one for each member that saved them. Throws
 * when there may be several clusters, or a cluster went on in two ways: what was restored could be
 * the state of another one. The error lists what can be named in place of `location`.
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
  const lines = linesAmong(files, seen, only)
  const clusters: Line[][] = []
  for (const line of lines) {
    let own: Line[] | undefined
    for (const cluster of clusters) {
      for (const other of cluster) {
        if (own === undefined && (await haveOneLog(target, line, other))) own = cluster
      }
    }
    if (own === undefined) clusters.push([line])
    else own.push(line)
  }
  if (clusters.length < 2) return lines
  const isOne = [
    new Set(lines.map(({ root }) => root)),
    new Set(lines.map(({ member }) => member)),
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
