import { resolve } from 'node:path'
import { timeText } from '../../backup/file-names.js'
import type { OwnBackups } from '../../backup/own-backups.js'
import { positional, shellCommand } from '../../base/format/shell-word.js'
import { clockRevision } from '../../base/revision-bump.js'
import type { ServerConfig } from '../../config/server-config.js'
import { memberPath } from '../recovery/data-location.js'
import { type PlannedCluster, REPLACE_ADVICE } from './bootstrap-guard.js'

/** Why a member must not bootstrap an empty cluster although it has backups, and what to do. */
export function backupsProblem(
  { path, isFile, isEncrypted, timeMs }: OwnBackups,
  { membership, own }: Omit<PlannedCluster, 'token'>,
  config: Pick<ServerConfig, 'dataDir' | 'walDir'>,
  nowMs: number,
): string {
  const { dataDir, walDir } = config
  const members = membership.members()
  const cluster = members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`))
  const flags = [
    ['--data-dir', dataDir],
    resolve(walDir) === resolve(memberPath(config, 'wal')) ? [] : ['--wal-dir', walDir],
    ['--name', own.name],
    ['--initial-advertise-peer-urls', own.peerUrls.join(',')],
    ['--initial-cluster', cluster.join(',')],
    // Keeps out members that still have the old data, or have bootstrapped without this one.
    members.length === 1 ? [] : ['--initial-cluster-token', `restored-${timeText(nowMs)}`],
    isFile ? ['--bump-revision', String(clockRevision(nowMs)), '--mark-compacted'] : [],
    isEncrypted ? ['--identity-file', 'KEY-FILE'] : [],
  ]
  const command = shellCommand([
    'etcdutl',
    'snapshot',
    'restore',
    ...flags.flat(),
    ...positional(path),
  ])
  const restore =
    members.length === 1
      ? `To restore the backups, stop this member, run "${command}"`
      : 'If other members still have their data, start them, and for this member: ' +
        `${REPLACE_ADVICE}. Otherwise, to restore the backups, stop all members, move their data ` +
        `directories away, run "${command}" for each member with its own --name, ` +
        '--initial-advertise-peer-urls and directories'
  return (
    `refusing to bootstrap an empty cluster: ${dataDir} has no data, but --backup-dir has ` +
    `backups of this member, with a snapshot from ${new Date(timeMs).toISOString()}. Check that ` +
    `the data volume is mounted. ${restore}, move the old backups away, and start again. To ` +
    'start an empty cluster instead, move the backups away or set --backup-dir to an empty location'
  )
}
