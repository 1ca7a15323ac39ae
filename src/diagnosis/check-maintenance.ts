/** Checks alarms, certificates, file descriptors, backups and downgrades. */
import { idToHex } from '../base/ids.js'
import { type Examination, listed, type Observation } from './examination.js'
import type { Finding, Severity } from './finding.js'

const DAY_MS = 86_400_000
/** Days before a certificate expires at which a finding is advice, and a danger. */
const CERTIFICATE_ADVICE_DAYS = 30
const CERTIFICATE_DANGER_DAYS = 7
/** Maximum age of the newest backup. */
const BACKUP_DAYS = 2
/** The fraction of the file descriptor limit at which a finding is reported. */
const DESCRIPTORS = 0.8

function checkAlarms({ alarms, observations }: Examination): readonly Finding[] {
  const nameOf = (id: bigint): string =>
    observations.find(({ member }) => member.ID === id)?.name ??
    (id === 0n ? 'cluster' : idToHex(id))
  const about = (kind: string): string =>
    listed([
      ...new Set(
        alarms.flatMap(({ alarm, memberID }) => (alarm === kind ? [nameOf(memberID)] : [])),
      ),
    ])
  const findings: Finding[] = []
  if (about('CORRUPT') !== '') {
    const what = 'Members have different data (alarm CORRUPT). Writes are rejected.'
    const remedy =
      'replace this member: etcdctl member remove ID, then etcd --join with an empty data ' +
      'directory; then: etcdctl alarm disarm'
    findings.push({ severity: 'broken', about: about('CORRUPT'), what, remedy })
  }
  if (about('NOSPACE') !== '') {
    const what = 'The backend quota is exhausted (alarm NOSPACE). Puts are rejected.'
    const remedy =
      'delete unneeded keys, then: etcdctl compact REVISION, etcdctl defrag --cluster, etcdctl ' +
      'alarm disarm'
    findings.push({ severity: 'broken', about: about('NOSPACE'), what, remedy })
  }
  return findings
}

function certificateFinding(
  about: string,
  { what, endMs, flag }: { readonly what: string; readonly endMs: number; readonly flag: string },
  nowMs: number,
): readonly Finding[] {
  const days = (endMs - nowMs) / DAY_MS
  if (!(days < CERTIFICATE_ADVICE_DAYS)) return []
  const isExpired = days <= 0
  const severity: Severity = isExpired
    ? 'broken'
    : days < CERTIFICATE_DANGER_DAYS
      ? 'danger'
      : 'advice'
  const day = new Date(endMs).toISOString().slice(0, 10)
  const left = days < 1 ? 'in less than a day' : `in ${Math.floor(days)} days`
  return [
    {
      severity,
      about,
      what: `${what} ${isExpired ? `expired on ${day}` : `expires ${left}, on ${day}`}.`,
      remedy: `replace the file given in ${flag}; it is reloaded without a restart`,
    },
  ]
}

function checkCertificates({ observations, nowMs }: Examination): readonly Finding[] {
  return observations.flatMap(({ certificateEndMs, metrics, name }) => {
    const ofPeers = metrics
      ?.samples('etcd_server_certificate_end_timestamp_seconds')
      .filter(({ labels, value }) => labels.side === 'peer' && value > 0)
    const client = 'Its server certificate'
    return [
      ...(certificateEndMs === undefined
        ? []
        : certificateFinding(
            name,
            { what: client, endMs: certificateEndMs, flag: '--cert-file' },
            nowMs,
          )),
      ...(ofPeers ?? []).flatMap(({ value }) => {
        const what = 'Its peer certificate'
        return certificateFinding(
          name,
          { what, endMs: value * 1000, flag: '--peer-cert-file' },
          nowMs,
        )
      }),
    ]
  })
}

const LAST_BACKUP = 'etcd_server_backup_last_success_timestamp_seconds'
const LAST_RESTORE = 'etcd_server_backup_last_restore_timestamp_seconds'

/** Only members of this project make automatic backups and export their time. */
function checkBackups({ observations, nowMs }: Examination): readonly Finding[] {
  const newest = (name: string): number =>
    Math.max(0, ...observations.map(({ metrics }) => metrics?.value(name) ?? 0)) * 1000
  if (!observations.some(({ metrics }) => metrics?.value(LAST_BACKUP) !== undefined)) return []
  const about = 'cluster'
  const lastMs = newest(LAST_BACKUP)
  if (lastMs === 0) {
    const what = 'No member has made an automatic backup.'
    const remedy =
      'start a member with --backup-dir DIRECTORY, or run etcdctl snapshot save FILE daily'
    return [{ severity: 'advice', about, what, remedy }]
  }
  const days = Math.floor((nowMs - lastMs) / DAY_MS)
  const old: Finding = {
    severity: 'danger',
    about,
    what: `The newest backup is ${days} days old.`,
    remedy: 'search the server log for "failed to save a backup"',
  }
  const untried: Finding = {
    severity: 'advice',
    about,
    what:
      'No backup has ever been restored, so it is unknown whether a restore works and how long ' +
      'it takes.',
    remedy:
      'test a restore, which does not affect the cluster: etcdutl snapshot restore BACKUP-DIR ' +
      '--data-dir try.etcd',
  }
  return [...(days >= BACKUP_DAYS ? [old] : []), ...(newest(LAST_RESTORE) === 0 ? [untried] : [])]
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

function checkDowngrade({ observations }: Examination): readonly Finding[] {
  const info = observations.find(({ status }) => status?.downgradeInfo?.enabled)?.status
    ?.downgradeInfo
  if (info === undefined) return []
  const what = `A downgrade to ${info.targetVersion} is in progress.`
  const remedy = 'continue it one member at a time, or run: etcdctl downgrade cancel'
  return [{ severity: 'advice', about: 'cluster', what, remedy }]
}

export const checkMaintenance = (examination: Examination): readonly Finding[] =>
  [checkAlarms, checkCertificates, checkDescriptors, checkBackups, checkDowngrade].flatMap(
    (check) => check(examination),
  )
