/** Checks data consistency, file descriptors, backups and downgrades. */
import { positional, shellCommand } from '../base/format/shell-word.js'
import { idToHex } from '../base/ids.js'
import { quorumOf } from '../core/membership/reconfiguration.js'
import { backupProblemsOf } from './backup-problems.js'
import { type Examination, isUp, isVoter, listed, type Observation } from './examination.js'
import type { Finding } from './finding.js'
import { isTotalLoss, restoreLossSeconds } from './restore-loss.js'
import { etcdctl, hasExtensions, howToAddMember, removeMember } from './suggestion.js'

const DAY_MS = 86_400_000
/** Maximum age of the newest backup. */
const BACKUP_DAYS = 2
/** The fraction of the file descriptor limit at which a finding is reported. */
const DESCRIPTORS = 0.8

/** A hash does not show which member is right, so the remedy discards nothing. */
function checkDataDifference(examination: Examination): readonly Finding[] {
  const { dataDifference, observations, nowMs } = examination
  if (dataDifference === undefined) return []
  const what = `Members have diverged, so reads depend on the endpoint: ${dataDifference}.`
  const remedy =
    'do not restart or replace a member yet, because the majority may be wrong. Stop the ' +
    'clients, save each member\'s data, and follow "Repair a diverged cluster" in the manual'
  const commands = observations
    .filter((one) => isUp(one) && isVoter(one))
    .map((one) => {
      const file = `${idToHex(one.member.ID)}-${nowMs}.db`
      return etcdctl(examination, ['snapshot', 'save', file], { at: [one] })
    })
  return [{ severity: 'broken', about: 'cluster', what, remedy, commands }]
}

function checkCorruption(examination: Examination): readonly Finding[] {
  const { alarms, observations } = examination
  const ids = alarms.flatMap(({ alarm, memberID }) => (alarm === 'CORRUPT' ? [memberID] : []))
  if (ids.length === 0) return checkDataDifference(examination)
  const corrupt = observations.filter(({ member }) => ids.includes(member.ID))
  const sound = observations.filter((one) => !corrupt.includes(one) && isVoter(one) && isUp(one))
  const about = listed(corrupt.map(({ name }) => name)) || 'cluster'
  const what = 'Members have different data (alarm CORRUPT). Writes are rejected.'
  const finding = { severity: 'broken', about, what } as const
  const compareHashes = etcdctl(examination, ['endpoint', 'hashkv', '--cluster'], { isSlow: true })
  const isUndecided =
    corrupt.length > 0 && sound.length < quorumOf(observations.filter(isVoter).length)
  if (ids.some((id) => id === 0n) || isUndecided) {
    const remedy =
      'no majority is known to be intact: compare the members with this command, then follow ' +
      '"Repair a diverged cluster" in the manual'
    return [{ ...finding, remedy, commands: [compareHashes] }]
  }
  if (corrupt.length === 0) {
    const remedy = 'the corrupt member has been removed, so disarm the alarm'
    return [{ ...finding, remedy, commands: [etcdctl(examination, ['alarm', 'disarm'])] }]
  }
  const rest = { ...examination, observations: sound }
  const first =
    'the majority may be wrong, so first save and compare the data as in "Repair a diverged ' +
    'cluster" in the manual. If the majority is right,'
  // The procedure of docs/operate/disaster-recovery.md. etcd neither fetches nor sends a backend.
  if (corrupt.every(hasExtensions) && sound.some(hasExtensions)) {
    const remedy =
      `${first} stop the member, move member/leveldb and any member/imported.db out of its data ` +
      'directory, and start it; it then rebuilds or fetches its backend. Run "etcdctl alarm ' +
      'disarm" once this command shows equal hashes'
    return [{ ...finding, remedy, commands: [compareHashes] }]
  }
  const remedy =
    `${first} remove the corrupt member, disarm the alarm, and move the member's data directory ` +
    `away; then ${howToAddMember(rest)}`
  const commands = [
    ...corrupt.map((one) => removeMember(rest, one)),
    etcdctl(rest, ['alarm', 'disarm']),
  ]
  return [{ ...finding, remedy, commands }]
}

const LAST_BACKUP = 'etcd_server_backup_last_success_timestamp_seconds'
const LAST_RESTORE = 'etcd_server_backup_last_restore_timestamp_seconds'

/** The command needs the backup location, which only a member's command line reveals. */
function restoreTest(observations: readonly Observation[]): Pick<Finding, 'remedy' | 'commands'> {
  const test = 'test a restore, which does not affect the cluster'
  const maker = observations.find(({ flags }) => flags.has('backup-dir'))
  const location = maker?.flags.get('backup-dir') ?? ''
  // A member masks the password in a URL.
  if (maker === undefined || location.includes('***'))
    return { remedy: `${test}: run "etcdutl snapshot list --verify" on the backup directory` }
  const restore = ['etcdutl', 'snapshot', 'list', '--verify']
  const key = maker.flags.has('backup-encryption-recipients') ? ', with --identity-file added' : ''
  return {
    remedy: `${test}; run this on the host of ${maker.name}, in its working directory${key}`,
    commands: [shellCommand([...restore, ...positional(location)])],
  }
}

function checkBackupProblems({ observations }: Examination): readonly Finding[] {
  return observations.flatMap(({ name, metrics }): readonly Finding[] => {
    const problems = metrics === undefined ? [] : backupProblemsOf(metrics)
    if (problems.length === 0) return []
    const what = `Its backups do not work: ${problems.join('; ')}.`
    const remedy =
      'search its server log for "backup" and "failed to archive the WAL"; if there is no error, ' +
      'check whether --backup-dir is slow or hangs'
    return [{ severity: 'danger', about: name, what, remedy }]
  })
}

/** Only members of this project make automatic backups and export their time. */
function checkBackups(examination: Examination): readonly Finding[] {
  const { observations, nowMs } = examination
  const problems = checkBackupProblems(examination)
  const newest = (name: string): number =>
    Math.max(0, ...observations.map(({ metrics }) => metrics?.value(name) ?? 0)) * 1000
  if (!observations.some(({ metrics }) => metrics?.value(LAST_BACKUP) !== undefined)) return []
  const about = 'cluster'
  const lastMs = newest(LAST_BACKUP)
  // A member without metrics may have made the newest backup.
  const isComplete = observations.every(({ member, metrics }) => metrics || member.name === '')
  if (lastMs === 0) {
    if (!isComplete || problems.length > 0) return problems
    const what = 'No member has made an automatic backup.'
    const remedy =
      'unless you save snapshots yourself, restart a member with --backup-dir on another disk; ' +
      'if you just did, wait for its first backup'
    return [{ severity: 'advice', about, what, remedy }]
  }
  const days = Math.floor((nowMs - lastMs) / DAY_MS)
  const old: Finding = {
    severity: 'danger',
    about,
    what: `The newest backup${isComplete ? '' : ' of the responding members'} is ${days} days old.`,
    remedy: 'search the server log for "failed to save a backup"',
  }
  const untried: Finding = {
    severity: 'advice',
    about,
    what:
      'No backup has ever been restored, so it is unknown whether a restore works and how long ' +
      'it takes.',
    ...restoreTest(observations),
  }
  const unusable: Finding = {
    severity: 'danger',
    about,
    what: 'The newest backup may be encrypted for other recipients, or its file was changed.',
    remedy:
      'keep the previous keys, and check again after the next snapshot; if none is saved within ' +
      'minutes, search the server log for "a new backup is needed" and "failed to save a backup"',
  }
  return [
    ...problems,
    ...(isTotalLoss(restoreLossSeconds(observations) ?? 0) ? [unusable] : []),
    ...(days >= BACKUP_DAYS ? [old] : []),
    ...(newest(LAST_RESTORE) === 0 ? [untried] : []),
  ]
}

function descriptorsOf({ metrics }: Observation): number {
  const used = metrics?.value('os_fd_used') ?? metrics?.value('process_open_fds') ?? 0
  const limit = metrics?.value('os_fd_limit') ?? metrics?.value('process_max_fds') ?? 0
  return limit > 0 ? used / limit : 0
}

function checkDescriptors({ observations }: Examination): readonly Finding[] {
  return observations.flatMap((observation): readonly Finding[] => {
    const share = descriptorsOf(observation)
    if (share < DESCRIPTORS) return []
    const used = `${Math.round(share * 100)}%`
    const what = `It uses ${used} of its file descriptors: new connections will soon have to wait.`
    const remedy = 'raise LimitNOFILE in its systemd unit, or ulimit -n, and restart it'
    return [{ severity: 'danger', about: observation.name, what, remedy }]
  })
}

function checkDowngrade(examination: Examination): readonly Finding[] {
  const { observations } = examination
  const info = observations.find(({ status }) => status?.downgradeInfo?.enabled)?.status
    ?.downgradeInfo
  if (info === undefined) return []
  const what = `A downgrade to ${info.targetVersion} is in progress.`
  const remedy = 'continue it one member at a time, or cancel it'
  const commands = [etcdctl(examination, ['downgrade', 'cancel'])]
  return [{ severity: 'advice', about: 'cluster', what, remedy, commands }]
}

export const checkMaintenance = (examination: Examination): readonly Finding[] =>
  [checkCorruption, checkDescriptors, checkBackups, checkDowngrade].flatMap((check) =>
    check(examination),
  )
