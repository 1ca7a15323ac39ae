/** Chooses the operator's next step from the findings. Pure. */
import { resolve } from 'node:path'
import { shellWord } from '../../base/format/shell-word.js'
import type { MemberId } from '../../base/ids.js'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'
import type { ServerConfig } from '../../config/server-config.js'
import { urlTexts } from '../../config/urls/server-url.js'
import { asConfChangeV2, decodeConfChange } from '../../core/raft/confchange/conf-change.js'
import { confStateOf } from '../../member/compose/backend-position.js'
import { type DataPaths, memberPath } from './data-location.js'
import { type Findings, reachedIndex } from './findings.js'
import type { IntactWal } from './inspect-wal.js'
import type { Advice, RecoveryFailure } from './recovery-error.js'

/** The flags that a rescue repeats. `etcdutl` knows only the directories. */
export type RescueConfig = DataPaths &
  Partial<Pick<ServerConfig, 'name' | 'initialAdvertisePeerUrls'>>

/** Bootstraps a new cluster from a data directory that cannot start. */
export function rescue(config: RescueConfig): Advice {
  const { name, dataDir, walDir, initialAdvertisePeerUrls: urls } = config
  const isDefaultWal = resolve(walDir) === resolve(memberPath(config, 'wal'))
  const words = [isDefaultWal ? dataDir : `${dataDir}:${walDir}`, '--data-dir', 'NEW-DIR']
  if (name !== undefined) words.push('--name', name)
  if (urls !== undefined) words.push('--initial-advertise-peer-urls', urlTexts(urls).join(','))
  const text =
    'to bootstrap a new cluster from the intact data and list what is lost, run ' +
    `"etcdutl rescue ${words.map(shellWord).join(' ')}" and start etcd with --data-dir NEW-DIR` +
    (isDefaultWal ? '' : ' and without --wal-dir')
  return { action: 'rescue', paths: [], text }
}

/** How to repeat a restore that has mixed old and new files. */
export const UNPACK_AGAIN =
  'stop all members, move their data directories away, and unpack the copies again'

/** The error for a member whose leader has another history. Only the operator can choose one. */
export function divergence(evidence: string, config: RescueConfig): RecoveryFailure {
  const text =
    `to keep the leader's data, ${REPLACE_MEMBER_HINT}; if the other members have no quorum, run ` +
    `etcdutl rescue on the leader's directory. To keep this member's data, stop all members; ` +
    `then, ${rescue(config).text}`
  const problem =
    `${evidence}: members were restored from different points in time, and this one may have the ` +
    'newest data'
  return { code: 'WAL_DIVERGED', problem, advice: { action: 'rescue', paths: [], text } }
}

/** For a member that a leader has just found rolled back, and that cannot be replaced. */
export function restartOrRescue(config: RescueConfig): Advice {
  const advice = rescue(config)
  const text =
    'start this member again; it catches up once the last leader is elected again. If that ' +
    `leader is lost, ${advice.text}`
  return { ...advice, text }
}

/** `outcome` says what the next start does without those paths. */
export const moveAway = (paths: readonly string[], outcome: string): Advice => ({
  action: 'move-away',
  paths,
  text: `move ${paths.join(', ')} away and start again; ${outcome}`,
})

/** The voters after the last entry of a WAL. */
export function votersOf({ record, snapshot, entries }: IntactWal): readonly MemberId[] {
  const voters = new Set((snapshot?.metadata ?? record).confState?.voters)
  for (const entry of entries) {
    const change = decodeConfChange(entry)
    for (const { type, nodeId } of change === undefined ? [] : asConfChangeV2(change).changes) {
      if (type === 'ConfChangeAddNode') voters.add(nodeId)
      else if (type === 'ConfChangeRemoveNode') voters.delete(nodeId)
    }
  }
  return [...voters]
}

/**
 * Prefers a replacement, which needs a quorum of other voters: one of two voters cannot be removed
 * while it is down. A member whose id is unknown counts as a voter.
 */
export function replaceOr(
  fallback: Advice,
  voters: readonly MemberId[],
  id: MemberId | undefined,
): Advice {
  const otherCount = voters.length - Number(id === undefined || voters.includes(id))
  if (otherCount > voters.length / 2) {
    const text = `${REPLACE_MEMBER_HINT}. If the other members have no quorum: ${fallback.text}`
    return { action: 'replace-member', paths: [], text }
  }
  if (voters.length === 1 || fallback.action === 'move-away') return fallback
  const text = `${fallback.text}. If another member is intact, recover from its data instead`
  return { ...fallback, text }
}

/** The advice for a directory that lacks data. */
export function adviceFor(
  findings: Findings,
  config: RescueConfig,
  fallback: Advice = localAdvice(findings, config),
): Advice {
  const { wal, backend } = findings
  const logged = wal.kind === 'intact' ? wal : undefined
  const position = 'position' in backend ? backend.position : undefined
  const isBackendNewer = position !== undefined && position.index > (logged?.lastIndex ?? 0)
  const voters = isBackendNewer
    ? confStateOf(position.membership).voters
    : logged && votersOf(logged)
  return replaceOr(fallback, voters ?? [], logged?.id)
}

/** What can be done without another member. */
export function localAdvice(findings: Findings, config: RescueConfig): Advice {
  const { wal, backend, rebuild } = findings
  if (rebuild !== undefined && wal.kind === 'intact' && reachedIndex(findings) <= wal.lastIndex) {
    const source =
      rebuild.database === undefined
        ? 'the WAL, which has every entry'
        : `${rebuild.database} and the WAL, unless --auto-repair=false is set`
    return moveAway(rebuild.paths, `the backend is rebuilt from ${source}`)
  }
  const advice = rescue(config)
  if (backend.kind !== 'missing') return advice
  const text =
    `${advice.text}. That recovers only the writes that are still in the WAL, so give it a ` +
    'backup file as a second argument, or restore a backup'
  return { ...advice, text }
}
