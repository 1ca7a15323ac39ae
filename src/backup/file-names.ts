/**
 * File names of backups. The names alone show which files belong together and which are missing, so
 * a directory listing is enough to plan a restore (docs/internals/formats/backups.md).
 * Snapshots, positions and WAL archive files may end in `.gz`, `.age` or both.
 */

/** `etcd-MEMBER-TIME.db`: a backend snapshot, in the format of `etcdctl snapshot save`. */
export interface StoreName {
  readonly kind: 'store'
  readonly name: string
  /**
   * The member id, a dot, and the id of the data directory. Without the second part, two clusters
   * with the same flags would use the same names. Older files have only the first part.
   */
  readonly member: string
  /** When the snapshot was taken: it holds everything applied until then, and nothing later. */
  readonly timeMs: number
}

/**
 * `etcd-MEMBER-TIME-CHAIN-INDEX-REVISION.snap`: the Raft log position of the backend snapshot taken
 * at TIME. If the member's clock was ever stepped, `-f` (forward) or `-b` (backward) and the total
 * in ms follow.
 */
export interface PositionName {
  readonly kind: 'position'
  readonly name: string
  readonly member: string
  readonly timeMs: number
  readonly chain: string
  /** Index of the last entry in the backend snapshot. */
  readonly index: number
  readonly revision: number
  /** Sum of all clock steps until then, ms; positive means forward. */
  readonly setMs: number
}

/**
 * `etcd-MEMBER-CHAIN-FIRST-LAST.log`: the archived Raft log entries FIRST to LAST. The sum of clock
 * steps follows as in a position file.
 */
export interface LogName {
  readonly kind: 'log'
  readonly name: string
  readonly member: string
  readonly chain: string
  readonly first: number
  readonly last: number
  readonly setMs: number
}

/**
 * `etcd-MEMBER-CHAIN-PARENT-LAST.start`: CHAIN continues after entry LAST of chain PARENT. `-gap`
 * follows if entries are missing between the two. A chain without a start file is the first one, or
 * was written by an earlier version.
 */
export interface StartName {
  readonly kind: 'start'
  readonly name: string
  readonly member: string
  readonly chain: string
  readonly parent: string
  readonly last: number
  readonly hasGap: boolean
}

/** A parsed file name. */
export type BackupName = StoreName | PositionName | LogName | StartName

const TIME = '\\d{8}T\\d{6}\\.\\d{3}Z'
const MEMBER = '[0-9a-f]+(?:\\.[0-9a-f]{8})?'
const ENCODING = '(?:\\.gz)?(?:\\.age)?'
const STORE = new RegExp(`^etcd-(${MEMBER})-(${TIME})\\.db${ENCODING}$`)
const CHAIN = '[0-9a-f]{8}'
const CLOCK_STEP = '(?:-([fb]\\d+))?'
const POSITION = new RegExp(
  `^etcd-(${MEMBER})-(${TIME})-(${CHAIN})-(\\d+)-(\\d+)${CLOCK_STEP}\\.snap${ENCODING}$`,
)
const LOG = new RegExp(`^etcd-(${MEMBER})-(${CHAIN})-(\\d+)-(\\d+)${CLOCK_STEP}\\.log${ENCODING}$`)
const START = new RegExp(`^etcd-(${MEMBER})-(${CHAIN})-(${CHAIN})-(\\d+)(-gap)?\\.start$`)
/** Does not match a directory named after a date, which has fewer digits than a member id. */
const NAME_PREFIX = /^etcd-([0-9a-f]{13,16}|[0-9a-f]+\.[0-9a-f]{8})(?:-([0-9a-f]{8}))?$/

/** Formats a time for a file name: `20260301T120000.000Z`. */
export const timeText = (timeMs: number): string =>
  new Date(timeMs).toISOString().replace(/[-:]/g, '')

/** Parses the result of `timeText`. */
export function timeOf(text: string): number {
  const [, year, month, day, hour, minute, second] =
    /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(.*)$/.exec(text) ?? []
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}`)
}

export const storeName = (member: string, timeMs: number): string =>
  `etcd-${member}-${timeText(timeMs)}.db`

const formatClockStep = (setMs: number): string =>
  setMs === 0 ? '' : `-${setMs > 0 ? 'f' : 'b'}${Math.abs(setMs)}`

const parseClockStep = (text: string | undefined): number =>
  text === undefined ? 0 : Number(text.slice(1)) * (text.startsWith('f') ? 1 : -1)

export const positionName = (position: Omit<PositionName, 'kind' | 'name'>): string =>
  `etcd-${position.member}-${timeText(position.timeMs)}-${position.chain}` +
  `-${position.index}-${position.revision}${formatClockStep(position.setMs)}.snap`

export const logName = (log: Omit<LogName, 'kind' | 'name'>): string =>
  `etcd-${log.member}-${log.chain}-${log.first}-${log.last}${formatClockStep(log.setMs)}.log`

export const startName = (start: Omit<StartName, 'kind' | 'name'>): string =>
  `etcd-${start.member}-${start.chain}-${start.parent}-${start.last}` +
  `${start.hasGap ? '-gap' : ''}.start`

/** Whether a member encrypted the file that it gave this name. */
export const isEncryptedName = (name: string): boolean => name.endsWith('.age')

/** Selects the files of one data directory of a member, or of one of its chains. */
export interface NamePrefix {
  readonly member: string
  readonly chain: string | undefined
}

/** The name that stands for all files of a member or chain: their common prefix. */
export const formatNamePrefix = ({ member, chain }: NamePrefix): string =>
  chain === undefined ? `etcd-${member}` : `etcd-${member}-${chain}`

/** Parses the result of `formatNamePrefix`; undefined for any other name. */
export function parseNamePrefix(name: string): NamePrefix | undefined {
  const [, member, chain] = NAME_PREFIX.exec(name) ?? []
  return member === undefined ? undefined : { member, chain }
}

/** Parses a file name; undefined if the file is not part of a backup. */
export function parseBackupName(name: string): BackupName | undefined {
  const store = STORE.exec(name)
  if (store !== null) {
    const [, member = '', time = ''] = store
    return { kind: 'store', name, member, timeMs: timeOf(time) }
  }
  const position = POSITION.exec(name)
  if (position !== null) {
    const [, member = '', time = '', chain = '', index, revision, set] = position
    const at = { index: Number(index), revision: Number(revision), setMs: parseClockStep(set) }
    return { kind: 'position', name, member, timeMs: timeOf(time), chain, ...at }
  }
  const start = START.exec(name)
  if (start !== null) {
    const [, member = '', chain = '', parent = '', last, gap] = start
    const origin = { parent, last: Number(last), hasGap: gap !== undefined }
    return { kind: 'start', name, member, chain, ...origin }
  }
  const log = LOG.exec(name)
  if (log === null) return undefined
  const [, member = '', chain = '', first, last, set] = log
  const between = { first: Number(first), last: Number(last) }
  return { kind: 'log', name, member, chain, ...between, setMs: parseClockStep(set) }
}

/** Backup files, grouped by kind. */
export interface BackupFiles {
  /** Oldest first. */
  readonly stores: readonly StoreName[]
  readonly positions: readonly PositionName[]
  /** Ordered by entry index. */
  readonly logs: readonly LogName[]
  readonly starts: readonly StartName[]
}

/** The position file of a snapshot; undefined if it has none, or the name is not a snapshot's. */
export function positionOf(store: string, { positions }: BackupFiles): PositionName | undefined {
  const named = parseBackupName(store)
  if (named?.kind !== 'store') return undefined
  return positions.find(({ member, timeMs }) => member === named.member && timeMs === named.timeMs)
}

/** Orders WAL archive files by their entries. */
export const byEntries = (a: LogName, b: LogName): number => a.first - b.first || a.last - b.last

/** Parses and groups the backup files among `names`, and ignores all others. */
export const groupBackupFiles = (names: readonly string[]): BackupFiles =>
  groupParsedNames(names.map(parseBackupName))

/** Like `groupBackupFiles`, for results of `parseBackupName`. */
export function groupParsedNames(names: readonly (BackupName | undefined)[]): BackupFiles {
  const stores: StoreName[] = []
  const places: PositionName[] = []
  const logs: LogName[] = []
  const starts: StartName[] = []
  for (const parsed of names) {
    if (parsed?.kind === 'store') stores.push(parsed)
    else if (parsed?.kind === 'position') places.push(parsed)
    else if (parsed?.kind === 'log') logs.push(parsed)
    else if (parsed?.kind === 'start') starts.push(parsed)
  }
  const byTime = (a: { timeMs: number }, b: { timeMs: number }): number => a.timeMs - b.timeMs
  stores.sort(byTime)
  places.sort(byTime)
  logs.sort(byEntries)
  return { stores, positions: places, logs, starts }
}
