/** Handlers for the commands that work on the data directory of a stopped member. */

import { statSync } from 'node:fs'
import { isError } from '../../../base/any-realm.js'
import { idToHex } from '../../../base/ids.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import type { ParsedArgs } from '../../../cli/parse-args.js'
import {
  deleteKeyCommand,
  readRecordFile,
  recordPath,
  WITHOUT_QUORUM,
} from '../../../server/member-keys/record-file.js'
import { ETCD_VERSIONS } from '../backend/etcd-versions.js'
import {
  assertExists,
  databasePath,
  hasLevelDbBackend,
  snapPath,
  walPath,
} from '../backend/open-backend.js'
import type { CommandContext } from '../context/command-context.js'
import { backUp, backupOptionsOf } from './backup.js'
import { checkV2Content } from './check-v2store.js'
import { defragment } from './defragment.js'
import { etcdFlagAdvice } from './etcd-flags.js'
import { exportDirectory } from './export.js'
import { migrate } from './migrate.js'
import { parseTarget } from './migration-plan.js'
import { verifyDirectory } from './verify.js'

/** Throws etcd's error if the directory has no backend. */
export function assertStore(dataDir: string): void {
  if (!hasLevelDbBackend(dataDir)) assertExists(databasePath(dataDir))
}

export async function defrag({ values }: ParsedArgs, tools: CommandContext): Promise<void> {
  const dataDir = values.text('data-dir')
  try {
    assertStore(dataDir)
    await defragment(dataDir, tools)
  } catch (error) {
    const reason = isError(error) ? error.message : String(error)
    throw new CommandFailure(`Failed to defragment etcd data[${dataDir}] (${reason})`)
  }
}

export async function backup({ values }: ParsedArgs, tools: CommandContext): Promise<void> {
  const options = backupOptionsOf(values)
  assertStore(options.dataDir)
  await backUp(options, tools)
}

export async function checkV2Store(
  { values }: ParsedArgs,
  { terminal, log }: CommandContext,
): Promise<void> {
  const dataDir = values.text('data-dir')
  const walDir = values.text('wal-dir') || walPath(dataDir)
  checkV2Content({ snapDir: snapPath(dataDir), walDir, log })
  terminal.out('No custom content found in both v2store and WAL records.\n')
}

export async function exportTo(
  { args, values }: ParsedArgs,
  { terminal, log }: CommandContext,
): Promise<void> {
  const [dataDir] = args
  if (dataDir === undefined || args.length !== 1) {
    throw new CommandFailure('export requires exactly one data directory', EXIT.badArguments)
  }
  const given = values.text('etcd-version')
  const version = ETCD_VERSIONS.find((one) => one === given)
  if (version === undefined) {
    const known = ETCD_VERSIONS.join(', ')
    const reason = `--etcd-version must be one of ${known}, got ${JSON.stringify(given)}`
    throw new CommandFailure(reason, EXIT.badArguments)
  }
  const to = values.text('to')
  const done = await exportDirectory(
    {
      dataDir,
      to,
      version,
      walDir: values.text('wal-dir') || walPath(dataDir),
      toWalDir: values.text('to-wal-dir') || walPath(to),
    },
    log,
  )
  terminal.out(
    `Exported member ${done.memberId} of cluster ${done.clusterId} at revision ${done.revision} ` +
      `to ${to}\nStart etcd ${version} on it with the flags of this member, ` +
      'and do not start the old directory again.\n\n' +
      etcdFlagAdvice({
        version,
        dataDir: to,
        walDir: values.text('to-wal-dir'),
        databaseBytes: statSync(databasePath(to)).size,
      }),
  )
  const members = readRecordFile(recordPath(dataDir))?.members ?? []
  const keyed = members.find(({ id, key }) => idToHex(id) === done.memberId && key !== undefined)
  if (keyed !== undefined) {
    terminal.out(
      '\nThe other members expect a member key, which etcd lacks. If they are running, run as ' +
        `root:\n  ${deleteKeyCommand(keyed)}\n(${WITHOUT_QUORUM})\n`,
    )
  }
  if (done.uncommittedCount === 0) return
  const written = [to, values.text('to-wal-dir')].filter((path) => path !== '').join(' and ')
  terminal.err(
    `\nWarning: the export has uncommitted Raft entries (${done.uncommittedCount}), which may be ` +
      'acknowledged writes.\nA quorum of the cluster keeps such writes, but --force-new-cluster ' +
      'of etcd discards them.\nIf the quorum is lost for good, do not start etcd yet:\n' +
      `  1. Delete ${written}.\n` +
      `  2. Start this server on ${dataDir} with the flags of this member and ` +
      '--force-new-cluster\n     (with --config-file: force-new-cluster: true).\n' +
      '  3. Once it is healthy, stop it with SIGTERM, and remove that setting.\n' +
      '  4. Repeat this export, and start etcd on it.\n',
  )
}

export async function migrateTo({ values }: ParsedArgs, tools: CommandContext): Promise<void> {
  const dataDir = values.text('data-dir')
  const target = parseTarget(values.text('target-version'))
  assertStore(dataDir)
  await migrate({ dataDir, target, isForced: values.isOn('force') }, tools)
}

export async function verify({ values }: ParsedArgs, tools: CommandContext): Promise<void> {
  const dataDir = values.text('data-dir')
  const walDir = values.text('wal-dir') || walPath(dataDir)
  const found = await verifyDirectory({ dataDir, walDir }, tools)
  tools.terminal.out(
    `${dataDir} is consistent: revision ${found.revision}, ${found.rows} rows, backend at ` +
      `entry ${found.consistentIndex}, WAL up to entry ${found.lastIndex}\n`,
  )
}
