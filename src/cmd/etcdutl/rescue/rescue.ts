/**
 * `etcdutl rescue`: compares the surviving data directories after quorum loss, and restores one.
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
import { walPath } from '../backend/open-backend.js'
import type { CommandContext } from '../context/command-context.js'
import { restoreSnapshot } from '../snapshot/restore.js'
import { readSurvivor } from './read-survivor.js'
import { reportOf, type Unreadable } from './report.js'
import { endOf, newestFirst, type Survivor } from './survivor.js'
import { openWholeState } from './whole-state.js'

/** Parses `DATA-DIR` or `DATA-DIR:WAL-DIR`. */
function parseDirectories(word: string): Pick<Survivor, 'dataDir' | 'walDir'> {
  const at = existsSync(word) ? -1 : word.lastIndexOf(':')
  if (at <= 0) return { dataDir: word, walDir: walPath(word) }
  return { dataDir: word.slice(0, at), walDir: word.slice(at + 1) }
}

function assertOneCluster(survivors: readonly Survivor[]): void {
  const [first] = survivors
  const stranger = survivors.find(({ clusterId }) => clusterId !== first?.clusterId)
  if (first === undefined || stranger === undefined) return
  const [one, other] = [first, stranger].map(
    ({ clusterId, dataDir }) => `${shellWord(dataDir)} of ${idToHex(clusterId)}`,
  )
  throw new CommandFailure(`the directories belong to different clusters: ${one}, ${other}`)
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
  const { index, term } = endOf(survivor)
  return `rescued-${idToHex(survivor.clusterId)}-${term}-${index}`
}

async function prepare(read: ParsedArgs, newest: Survivor, tools: CommandContext): Promise<void> {
  const { values } = read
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
      bumpRevision: values.number('bump-revision'),
    },
    tools,
    openWholeState(newest),
  )
  // Keep standard output machine-readable in the other formats.
  const say = outputFormatOf(values) === 'simple' ? tools.terminal.out : tools.terminal.err
  const walDir = values.text('wal-dir')
  const start = shellCommand([
    ...['etcd', '--name', cluster.name, '--data-dir', dataDir],
    ...(walDir === '' ? [] : ['--wal-dir', walDir]),
    ...['--initial-advertise-peer-urls', cluster.peerUrls],
  ])
  say.call(
    tools.terminal,
    `\n${shellWord(dataDir)} begins a new cluster with the data of ${shellWord(newest.dataDir)}, ` +
      `which is unchanged. Start it with the other flags that the member had, and with:\n` +
      `  ${start}\n` +
      'Make sure that no member of the old cluster ever starts again. Then add members, one by ' +
      'one: etcd --join URL\n',
  )
}

/** Flags that describe the new cluster. */
const CLUSTER_FLAGS = [
  ...['name', 'initial-advertise-peer-urls', 'initial-cluster', 'initial-cluster-token'],
  ...['wal-dir', 'bump-revision'],
]

/** The same command with an unused `--data-dir` alongside the newest directory. */
function rescueCommandOf(
  { values }: ParsedArgs,
  newest: Survivor,
  words: readonly string[],
): string {
  const stem = join(newest.dataDir, '..', `${basename(resolve(newest.dataDir))}-rescued`)
  let dataDir = stem
  for (let number = 2; existsSync(dataDir); number += 1) dataDir = `${stem}-${number}`
  const given = CLUSTER_FLAGS.filter((name) => values.isGiven(name))
  return shellCommand([
    ...['etcdutl', 'rescue', '--data-dir', dataDir],
    ...given.flatMap((name) => [`--${name}`, String(values.valueOf(name))]),
    ...positional(...words),
  ])
}

export async function rescue(read: ParsedArgs, tools: CommandContext): Promise<void> {
  const { args, values } = read
  if (args.length === 0)
    throw new CommandFailure('rescue requires at least one data directory', EXIT.badArguments)
  const form = outputFormatOf(values)
  const survivors: Survivor[] = []
  const unreadable: Unreadable[] = []
  for (const word of args) {
    try {
      survivors.push(await readSurvivor(parseDirectories(word), tools))
    } catch (error) {
      unreadable.push({ dataDir: word, why: failureText(error) })
    }
  }
  assertOneCluster(survivors)
  const ordered = newestFirst(survivors)
  const [newest] = ordered
  if (newest === undefined) {
    const why = unreadable.map(({ dataDir, why: reason }) => `${dataDir}: ${reason}`).join('; ')
    throw new CommandFailure(`no directory can be read: ${visibleText(why)}`)
  }
  const isPrepared = values.text('data-dir') !== ''
  const readable = args.filter((word) => !unreadable.some(({ dataDir }) => dataDir === word))
  const rescueCommand = isPrepared ? undefined : rescueCommandOf(read, newest, readable)
  printResult(tools.terminal, reportOf({ survivors: ordered, unreadable, rescueCommand }), form)
  if (isPrepared) await prepare(read, newest, tools)
}
