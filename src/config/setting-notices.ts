/** Log lines about accepted settings, worded as in etcd 3.7. */
import { isGateOn } from './flags/feature-gates.js'
import { flagTable } from './flags/flag-table.js'
import { packageLevelNotices } from './sections/log-package-levels.js'
import { tlsNotices } from './sections/tls.js'
import type { ServerConfig } from './server-config.js'
import { type Notice, notice } from './sources/notice.js'
import type { Settings } from './sources/settings.js'
import { urlTexts } from './urls/server-url.js'

const REQUEST_BYTES_RECOMMENDED = 10 * 1024 ** 2

/** To be logged as soon as the settings are read, even if startup then fails. */
export function readNotices(settings: Settings): readonly Notice[] {
  const texts = (['raft-read-timeout', 'raft-write-timeout'] as const)
    .filter((name) => settings.get(name) < 5000)
    .map((name) => `${name} increased to minimum value: 5s`)
  // Logged as in etcd, although the flag remains supported here.
  if (settings.isGiven('max-snapshots'))
    texts.push('--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.')
  return texts.map((text) => notice('info', text))
}

function localAddressNotice({ peerLocalAddress, initialAdvertisePeerUrls }: ServerConfig): Notice {
  if (peerLocalAddress !== undefined) {
    return notice('info', 'setting member local address', { LocalAddr: peerLocalAddress })
  }
  const text = 'unable to set a member local address due to lack of suitable local addresses'
  return notice('warn', text, { 'advertise-peer-urls': urlTexts(initialAdvertisePeerUrls) })
}

/** A periodic task with such an interval runs in a tight loop. Usually the unit is missing. */
function tinyDurationNotices(settings: Settings): readonly Notice[] {
  const flags = flagTable
    .filter((flag) => {
      const value = settings.valueOf(flag)
      return flag.kind === 'duration' && typeof value === 'number' && value > 0 && value < 1
    })
    .map(({ name }) => name)
  if (flags.length === 0) return []
  const hint = 'in a configuration file a number without a unit is nanoseconds; write 5m or 30s'
  return [notice('warn', 'duration is below the timer resolution of 1ms', { flags, hint })]
}

/** To be logged for a configuration that is going to run. */
export function runNotices(settings: Settings, config: ServerConfig): readonly Notice[] {
  const notices: Notice[] = []
  const warn = (text: string, fields?: Notice['fields']): void =>
    void notices.push(notice('warn', text, fields))
  if (settings.get('data-dir') === '')
    warn("'data-dir' was empty; using default", { 'data-dir': config.dataDir })
  if (config.requestBytesMax > REQUEST_BYTES_RECOMMENDED) {
    warn('exceeded recommended request limit', {
      'max-request-bytes': config.requestBytesMax,
      'recommended-request-bytes': REQUEST_BYTES_RECOMMENDED,
    })
  }
  if (config.v2Deprecation !== settings.get('v2-deprecation')) {
    const text =
      '--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is ' +
      'enforced, ignoring user input.'
    warn(text, { 'v2-deprecation': config.v2Deprecation })
  }
  if (config.leaseCheckpoint && !config.leaseCheckpointPersist) {
    warn(
      'Detected that checkpointing is enabled without persistence. Consider enabling feature ' +
        'gate LeaseCheckpointPersist',
    )
  }
  if (isGateOn(settings.get('feature-gates'), 'SetMemberLocalAddr'))
    notices.push(localAddressNotice(config))
  notices.push(...tinyDurationNotices(settings))
  return [...notices, ...packageLevelNotices(settings), ...tlsNotices(settings)]
}
