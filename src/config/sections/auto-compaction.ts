import {
  INT64,
  type Parsed,
  parseDurationMs,
  parseInteger,
  refused,
  value,
} from '../../cli/go-value.js'
import type { Settings } from '../sources/settings.js'

const HOUR_MS = 3_600_000

/** The auto-compaction policy. Retentions are positive. */
export type AutoCompaction =
  | Readonly<{ kind: 'off' }>
  | Readonly<{ kind: 'periodic'; retentionMs: number }>
  /** Keeps this many revisions before the current one. */
  | Readonly<{ kind: 'revision'; retentionRevisions: number }>

/** Combines the mode and retention flags. As in etcd, a non-integer is parsed as a duration. */
export function autoCompaction(settings: Settings): Parsed<AutoCompaction> {
  const mode = settings.get('auto-compaction-mode')
  const hours = settings.get('experimental-auto-compaction-retention')
  const isOlder = settings.isGiven('experimental-auto-compaction-retention')
  const text = isOlder ? String(hours) : settings.get('auto-compaction-retention') || '0'
  const count = /^[+-]?\d+$/.test(text) ? parseInteger(String(BigInt(text)), INT64) : undefined
  let retention: number
  if (count?.kind === 'value' && count.value >= 0) {
    if (mode === '' && count.value > 0) return refused('undefined auto-compaction-mode')
    retention = mode === 'revision' ? count.value : count.value * HOUR_MS
  } else {
    const duration = parseDurationMs(text)
    if (duration.kind === 'refused')
      return refused(`error parsing CompactionRetention: ${duration.reason}`)
    retention = mode === 'revision' ? duration.value * 1e6 : duration.value
  }
  if (retention === 0) return value({ kind: 'off' })
  if (retention < 0) return refused(`error parsing CompactionRetention: ${text} is negative`)
  if (mode === 'revision') return value({ kind: 'revision', retentionRevisions: retention })
  return value({ kind: 'periodic', retentionMs: retention })
}
