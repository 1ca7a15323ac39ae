/**
 * `etcdutl rescue`: compares data directories after quorum loss or corruption, and creates a new
 * cluster from what is intact in them.
 */

import { existsSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { failureText } from '../../../base/failure-text.js'
import { positional, shellCommand, shellWord } from '../../../base/format/shell-word.js'
import { visibleText } from '../../../base/format/visible-text.js'
import { idToHex } from '../../../base/ids.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import { outputFormatOf } from '../../../cli/output-format.js'
import type { ParsedArgs } from '../../../cli/parse-args.js'
import { printResult } from '../../../cli/printable.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { statPath } from '../../../platform/fs/stat-path.js'
import type { DataPaths } from '../../../server/recovery/data-location.js'
import { hasWal } from '../../../server/recovery/inspect-wal.js'
import { type DirectoryLock, lockDirectory } from '../../../server/recovery/lock-directory.js'
import { walPath } from '../backend/open-backend.js'
import type { CommandContext } from '../context/command-context.js'
import { restoreSnapshot } from '../snapshot/restore.js'
import { Loss } from './loss.js'
import { assertOneHistory, withRepeatedRestores } from './one-history.js'
import { type BackupFile, readBackup, withBackupFiles } from './read-backup.js'
import { readSurvivor } from './read-survivor.js'
import { reportOf, type Unreadable } from './report.js'
import { newestFirst, type Survivor } from './survivor.js'
import { openWholeState, type RescueSources } from './whole-state.js'

/** Parses `DATA-DIR` or `DATA-DIR:WAL-DIR`. */
function parseDirectories(word: string): DataPaths {
  const at = existsSync(word) ? -1 : word.lastIndexOf(':')
  if (at <= 0) return { dataDir: word, walDir: walPath(word) }
  return { dataDir: word.slice(0, at), walDir: word.slice(at + 1) }
}

/** The new cluster from the flags. By default, only this member with its old name and URLs. */
function newCluster({ values }: ParsedArgs, { id, members }: Survivor) {
  const own = members.find((member) => member.id === id)
  const name = values.text('name') || own?.name || 'default'
  const oldUrls = own?.peerUrls.join(',') || 'http://localhost:2380'
  const peerUrls = values.text('initial-advertise-peer-urls') || oldUrls
  const alone = peerUrls
    .split(',')
    .map((url) => `${name}=${url}`)
    .join(',')
  return { name, peerUrls, initialCluster: values.text('initial-cluster') || alone }
}

/**
 * With the old token and members, the new cluster would get the old ids, and an old member could
 * rejoin it. The same directory always yields the same token.
 */
function newToken(survivor: Survivor): string {
  const { index, term } = survivor.end
  return `rescued-${idToHex(survivor.clusterId ?? survivor.id)}-${term}-${index}`
}

/** Creates the new data directory, and returns the instructions for starting it. */
async function prepare(
  read: ParsedArgs,
  sources: RescueSources,
  loss: Loss,
  tools: CommandContext,
): Promise<string> {
  const { values } = read
  const newest = sources.survivors[0] as Survivor
  const dataDir = values.text('data-dir')
  const cluster = newCluster(read, newest)
  const token = values.text('initial-cluster-token') || newToken(newest)
  await restoreSnapshot(
    {
      path: newest.dataDir,
      dataDir,
      ...cluster,
      token,
      walDir: values.text('wal-dir') || walPath(dataDir),
      skipsHashCheck: true,
      memoryMapBytes: 0,
      toRevision: 0,
      bumpRevision: values.isGiven('bump-revision') ? values.number('bump-revision') : 'automatic',
    },
    tools,
    openWholeState(sources, loss),
  )
  const walDir = values.text('wal-dir')
  const startFlags = [
    ['--name', cluster.name],
    ['--data-dir', dataDir],
    walDir === '' ? [] : ['--wal-dir', walDir],
    ['--initial-advertise-peer-urls', cluster.peerUrls],
  ]
  const start = shellCommand(['etcd', ...startFlags.flat()])
  return (
    `\n${shellWord(dataDir)} begins a new cluster with the data of ${shellWord(newest.dataDir)}, ` +
    `which is unchanged. Start it with the other flags that the member had, and with:\n` +
    `  ${start}\n` +
    (walDir === '' ? 'Leave out --wal-dir: the new WAL is in the new data directory.\n' : '') +
    'Make sure that no member of the old cluster ever starts again. Then add members, one by ' +
    'one: etcd --join URL\n'
  )
}

/** Flags that describe the new cluster. */
const CLUSTER_FLAGS = [
  'name',
  'initial-advertise-peer-urls',
  'initial-cluster',
  'initial-cluster-token',
  'wal-dir',
  'bump-revision',
]

/** The same command with an unused `--data-dir` next to the newest one. */
function rescueCommandOf(
  { values }: ParsedArgs,
  newest: Survivor,
  words: readonly string[],
): string {
  const stem = join(newest.dataDir, '..', `${basename(resolve(newest.dataDir))}-rescued`)
  let dataDir = stem
  for (let number = 2; existsSync(dataDir); number += 1) dataDir = `${stem}-${number}`
  const given = CLUSTER_FLAGS.filter((name) => values.isGiven(name))
  const flags = [
    ['--data-dir', dataDir],
    ...given.map((name) => [`--${name}`, String(values.valueOf(name))]),
    ...values.list('identity-file').map((path) => ['--identity-file', path]),
    values.isOn('skip-restore-check') ? ['--skip-restore-check'] : [],
  ]
  return shellCommand(['etcdutl', 'rescue', ...flags.flat(), ...positional(...words)])
}

const isBackup = (word: string): boolean => statPath(word)?.isFile() === true

export async function rescue(read: ParsedArgs, tools: CommandContext): Promise<void> {
  const directories = read.args.filter((word) => !isBackup(word))
  if (directories.length === 0)
    throw new CommandFailure('rescue requires at least one data directory', EXIT.badArguments)
  if (hasWal(nodeDisk, read.values.text('wal-dir')) && read.values.text('data-dir') === '') {
    const reason =
      "--wal-dir is for the new cluster's WAL. Give an existing WAL as DATA-DIR:WAL-DIR"
    throw new CommandFailure(reason, EXIT.badArguments)
  }
  const survivors: Survivor[] = []
  const unreadable: Unreadable[] = []
  const locks: DirectoryLock[] = []
  try {
    for (const word of new Set(directories)) {
      try {
        const paths = parseDirectories(word)
        locks.push(lockDirectory({ ...paths, disk: nodeDisk }))
        survivors.push(await readSurvivor(paths, tools))
      } catch (error) {
        unreadable.push({ dataDir: word, why: failureText(error) })
      }
    }
    await withBackupFiles(read.args.filter(isBackup), read.values.list('identity-file'), (files) =>
      rescueFrom(read, newestFirst(withRepeatedRestores(survivors)), unreadable, files, tools),
    )
  } finally {
    for (const lock of locks) lock.release()
  }
}

async function rescueFrom(
  read: ParsedArgs,
  survivors: readonly Survivor[],
  unreadable: readonly Unreadable[],
  files: readonly BackupFile[],
  tools: CommandContext,
): Promise<void> {
  const { args, values } = read
  const { terminal } = tools
  const form = outputFormatOf(values)
  await assertOneHistory(survivors)
  const [newest] = survivors
  if (newest === undefined) {
    const why = unreadable.map(({ dataDir, why: reason }) => `${dataDir}: ${reason}`).join('; ')
    throw new CommandFailure(`no directory can be read: ${visibleText(why)}`)
  }
  const skipsRestoreCheck = values.isOn('skip-restore-check')
  const backups = await Promise.all(
    files.map((file) => readBackup(file, survivors, tools, skipsRestoreCheck)),
  )
  if (values.text('data-dir') === '') {
    const readable = args.filter((word) => !unreadable.some(({ dataDir }) => dataDir === word))
    const rescueCommand = rescueCommandOf(read, newest, readable)
    printResult(terminal, reportOf({ survivors, unreadable, rescueCommand, loss: undefined }), form)
    return
  }
  const loss = new Loss()
  const report = reportOf({ survivors, unreadable, rescueCommand: undefined, loss })
  // Reject an unsupported output format now. Otherwise the command would create the directory, and
  // then fail to report its losses.
  printResult({ out: () => undefined }, report, form)
  const instructions = await prepare(read, { survivors, backups }, loss, tools)
  printResult(terminal, report, form)
  // Keep standard output machine-readable in the other formats.
  if (form === 'simple') terminal.out(instructions)
  else terminal.err(form === 'json' ? instructions : loss.text() + instructions)
  if (loss.isEmpty) return
  throw new CommandFailure(
    'the new data directory is usable, but may lack the data listed above',
    EXIT.dataLost,
  )
}
