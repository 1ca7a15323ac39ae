/** Handlers for the commands that work on snapshot files. */

import { isDirectory, splitPath } from '../../../backup/backup-reader.js'
import type { BackupTarget } from '../../../backup/backup-target.js'
import { isObjectStore, openTarget } from '../../../backup/open-target.js'
import {
  type RestoredMember,
  recordRestoredMember,
  restoredMembers,
  writeRestoreMarker,
} from '../../../backup/restore-marker.js'
import { failureText } from '../../../base/failure-text.js'
import { humanSize } from '../../../base/format/human-size.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import { UsageError } from '../../../cli/flag-parser.js'
import { outputFormatOf, unsupportedFormat } from '../../../cli/output-format.js'
import type { ParsedArgs } from '../../../cli/parse-args.js'
import { fieldLine, type Printable, printResult } from '../../../cli/printable.js'
import type { HashKvResult } from '../../../core/mvcc/mvcc-store.js'
import type { Log } from '../../../ports/log.js'
import { isEncodedFile } from '../backend/encoded-file.js'
import { hashOfKeys } from '../backend/offline-store.js'
import { assertExists, openBackendAt, walPath } from '../backend/open-backend.js'
import { assertIntact, type Status, statusOf } from '../backend/status.js'
import type { CommandContext } from '../context/command-context.js'
import { ageProblemsOf, printableListing, problemsOf } from './backup-listing.js'
import { openEncodedSnapshot } from './encoded-snapshot.js'
import { listBackups } from './list-backups.js'
import { warnOfNewerBackups } from './newer-backups.js'
import { needsBackupSet, openPointInTime } from './point-in-time.js'
import { type RestoreOptions, restoreSnapshot } from './restore.js'
import { parseTargetTime } from './target-time.js'

function onlyArgument({ args }: ParsedArgs, command: string): string {
  const [path] = args
  if (path === undefined || args.length !== 1) {
    throw new CommandFailure(`${command} requires exactly one argument`, EXIT.badArguments)
  }
  return path
}

export function save(): Promise<void> {
  return Promise.reject(
    new CommandFailure(
      'In order to download snapshot use: `etcdctl snapshot save ...`',
      EXIT.badArguments,
    ),
  )
}

/** Output with a single row. `cells` is keyed by column title, `fields` by field name. */
const rowOutput = (
  cells: Readonly<Record<string, string>>,
  fields: Readonly<Record<string, string | number>>,
  json: unknown,
): Printable => ({
  simple: () => `${Object.values(cells).join(', ')}\n`,
  table: () => ({ header: Object.keys(cells), rows: [Object.values(cells)] }),
  fields: () =>
    Object.entries(fields)
      .map(([name, value]) => fieldLine(name, value))
      .join(''),
  json: () => `${JSON.stringify(json)}\n`,
})

const statusOutput = ({ hash, revision, totalKey, totalSize, version }: Status): Printable =>
  rowOutput(
    {
      hash: hash.toString(16),
      revision: String(revision),
      'total keys': String(totalKey),
      'total size': humanSize(totalSize),
      version,
    },
    { Hash: hash, Revision: revision, Keys: totalKey, Size: totalSize, Version: version },
    { hash, revision, totalKey, totalSize, version },
  )

const hashOutput = ({ hash, revision, compactRevision }: HashKvResult): Printable =>
  rowOutput(
    {
      hash: String(hash),
      'hash revision': String(revision),
      'compact revision': String(compactRevision),
    },
    { Hash: hash, 'Hash revision': revision, 'Compact revision': compactRevision },
    { hash, hashRevision: revision, compactRevision },
  )

export async function status(read: ParsedArgs, tools: CommandContext): Promise<void> {
  const path = onlyArgument(read, 'snapshot status')
  assertExists(path)
  const form = outputFormatOf(read.values)
  const store = await openBackendAt(path, tools)
  try {
    if ('file' in store) assertIntact(store)
    printResult(tools.terminal, statusOutput(await statusOf(store)), form)
  } finally {
    await store.close()
  }
}

/** The restore target. Revision 0 and an empty time select the latest state. */
interface RestoreLimit {
  readonly revision: number
  /** RFC 3339, or empty. */
  readonly time: string
}

function timeOf({ revision, time }: RestoreLimit, log: Log): number | undefined {
  if (time === '') return undefined
  if (revision === 0) return parseTargetTime(time, Date.now(), log)
  throw new CommandFailure('--to-revision and --to-time are mutually exclusive', EXIT.badArguments)
}

export async function restore(
  read: ParsedArgs,
  tools: CommandContext,
  upTo: RestoreLimit = { revision: 0, time: '' },
  backupOptions: Pick<RestoreOptions, 'identityFiles' | 'acceptsDataLoss' | 'v2Data'> = {},
): Promise<void> {
  const path = onlyArgument(read, 'snapshot restore')
  const { values } = read
  const bumpRevision = values.number('bump-revision')
  if (bumpRevision > 0 !== values.isOn('mark-compacted')) {
    const reason = '--mark-compacted required if --revision-bump > 0'
    throw new CommandFailure(reason, EXIT.badArguments)
  }
  const name = values.text('name')
  const dataDir = values.text('data-dir') || `${name}.etcd`
  const toTimeMs = timeOf(upTo, tools.log)
  const toRevision = upTo.revision
  const openFile = isEncodedFile(path) ? openEncodedSnapshot : undefined
  const hasTarget = toRevision > 0 || toTimeMs !== undefined
  const usesBackupSet = needsBackupSet(path, { toRevision, toTimeMs })
  const isAutomatic = !values.isGiven('bump-revision')
  const earlierRestores = isAutomatic ? await inLocation(path, restoredMembers).catch(() => []) : []
  const options: RestoreOptions = {
    path,
    name,
    dataDir,
    walDir: values.text('wal-dir') || walPath(dataDir),
    peerUrls: values.text('initial-advertise-peer-urls'),
    initialCluster: values.text('initial-cluster'),
    token: values.text('initial-cluster-token'),
    skipsHashCheck: values.isOn('skip-hash-check'),
    memoryMapBytes: values.number('initial-memory-map-size'),
    bumpRevision: isAutomatic ? 'automatic' : bumpRevision,
    earlierRestores: earlierRestores ?? [],
    toRevision,
    toTimeMs,
    ...backupOptions,
  }
  const open = usesBackupSet ? openPointInTime : openFile
  await recordRestore(path, tools.log, await restoreSnapshot(options, tools, open))
  if (!hasTarget) await warnOfNewerBackups(options, repeatedFlags(read, options), tools.log)
}

/** The flags that describe the new member. */
const MEMBER_FLAGS = [
  'data-dir',
  'wal-dir',
  'name',
  'initial-advertise-peer-urls',
  'initial-cluster',
  'initial-cluster-token',
  'bump-revision',
]

/** The flags with which a restore from another source creates the same member. */
const repeatedFlags = (
  { values }: ParsedArgs,
  { identityFiles = [], v2Data }: RestoreOptions,
): readonly string[] => [
  ...MEMBER_FLAGS.filter((name) => values.isGiven(name)).flatMap((name) => [
    `--${name}`,
    String(values.valueOf(name)),
  ]),
  ...(values.isOn('mark-compacted') ? ['--mark-compacted'] : []),
  ...(v2Data === undefined ? [] : ['--v2-data', v2Data]),
  ...identityFiles.flatMap((path) => ['--identity-file', path]),
]

export async function list(read: ParsedArgs, { terminal, log }: CommandContext): Promise<void> {
  const path = onlyArgument(read, 'snapshot list')
  const { values } = read
  const form = outputFormatOf(values)
  if (form !== 'simple' && form !== 'json') throw unsupportedFormat(form)
  const verifies = values.isOn('verify')
  const ageMsMax = values.number('max-age')
  if (ageMsMax < 0) throw new CommandFailure('--max-age must not be negative', EXIT.badArguments)
  if (ageMsMax > 0 && !verifies)
    throw new CommandFailure('--max-age requires --verify', EXIT.badArguments)
  // Before the test restore, whose duration must not count as age.
  const nowMs = Date.now()
  const listing = await listBackups(
    { path, verifies, identityFiles: values.list('identity-file') },
    log,
  )
  printResult(terminal, printableListing(listing), form)
  if (!verifies) return
  const problems = [
    ...problemsOf(listing),
    ...(ageMsMax > 0 ? ageProblemsOf(listing, { ageMsMax, nowMs }) : []),
  ]
  if (problems.length > 0) throw new CommandFailure(`verification failed: ${problems.join('; ')}`)
  await recordRestore(path, log)
}

/** Runs `work` on the backup location of a path; undefined if the path is not in one. */
async function inLocation<Result>(
  path: string,
  work: (target: BackupTarget) => Promise<Result>,
): Promise<Result | undefined> {
  const { location, store, only } = splitPath(path)
  if (!isDirectory(path) && !isObjectStore(path) && store === undefined && only === undefined)
    return undefined
  const target = await openTarget(location)
  try {
    return await work(target)
  } finally {
    target.close()
  }
}

/** Records a restore of automatic backups, for `etcdctl doctor` and for later restores. */
async function recordRestore(path: string, log: Log, member?: RestoredMember): Promise<void> {
  try {
    await inLocation(path, async (target) => {
      await writeRestoreMarker(target, Date.now())
      if (member !== undefined) await recordRestoredMember(target, member)
    })
  } catch (error) {
    // Read-only access to the backups must be enough for a restore.
    log.info('could not record the restore in the backup location', { error: failureText(error) })
  }
}

export async function hashKv(read: ParsedArgs, tools: CommandContext): Promise<void> {
  const [path] = read.args
  if (path === undefined || read.args.length !== 1) {
    throw new UsageError(`accepts 1 arg(s), received ${read.args.length}`)
  }
  const form = outputFormatOf(read.values)
  assertExists(path)
  const store = await openBackendAt(path, tools)
  try {
    const found = await hashOfKeys(store, read.values.number('rev'))
    printResult(tools.terminal, hashOutput(found), form)
  } finally {
    await store.close()
  }
}
