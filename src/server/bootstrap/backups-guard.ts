import { resolve } from 'node:path'
import { timeText } from '../../backup/file-names.js'
import { findOwnBackups, type OwnBackups } from '../../backup/own-backups.js'
import { positional, shellCommand } from '../../base/format/shell-word.js'
import type { ServerConfig } from '../../config/server-config.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { memberPath } from '../recovery/data-location.js'
import { type PlannedCluster, REPLACE_ADVICE } from './bootstrap-guard.js'

const REFUSAL = 'refusing to bootstrap an empty cluster'

interface GuardContext {
  readonly config: Pick<ServerConfig, 'backups' | 'dataDir' | 'walDir'>
  readonly clock: Pick<Clock, 'wallMs'>
  readonly log: Log
  /** `run` rejects at a shutdown. */
  readonly startup: { run<Result>(work: () => Promise<Result>): Promise<Result> }
}

type Planned = Omit<PlannedCluster, 'token'>

/**
 * Why a member must not bootstrap an empty cluster, and what to do; undefined if `--backup-dir` is
 * known to have no backups of it.
 */
export async function backupsProblem(
  planned: Planned,
  { clock, config, log, startup }: GuardContext,
): Promise<string | undefined> {
  const location = config.backups?.location
  if (location === undefined) return undefined
  log.info('checking --backup-dir for backups of this member')
  const searcher = { own: planned.own, members: planned.membership.members() }
  const ended = new AbortController()
  const found = await startup
    .run(() => findOwnBackups(location, searcher, ended.signal))
    .finally(() => ended.abort())
  if (found?.kind !== 'unreadable')
    return found && refusalOf(found, planned, config, clock.wallMs())
  return (
    `${REFUSAL}: ${config.dataDir} has no data, and --backup-dir may have backups of this ` +
    `member, but cannot be read: ${found.error}. Check that the data volume is mounted, correct ` +
    'the location or its permissions, and start again. For a new cluster, you can also start ' +
    'once without --backup-dir'
  )
}

function refusalOf(
  { kind, path, isEncrypted, timeMs }: OwnBackups,
  { membership, own }: Planned,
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
  const whose =
    kind === 'own' ? 'of this member' : 'that do not show whether they belong to this member'
  return (
    `${REFUSAL}: ${dataDir} has no data, but --backup-dir has backups ${whose}, with a snapshot ` +
    `from ${new Date(timeMs).toISOString()}. Check that the data volume is mounted. ${restore}, ` +
    'move the old backups away, and start again. To start an empty cluster instead, ' +
    (kind === 'own' ? 'move the backups away or ' : 'or if they belong to another cluster, ') +
    'set --backup-dir to an empty location'
  )
}
