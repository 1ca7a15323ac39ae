import type { Metrics } from '../../api/ops/metrics.js'
import { LogOutput } from '../../platform/log-output.js'
import { openLogSink } from '../../platform/open-log-sink.js'
import type { AuditEntry } from '../../ports/audit.js'
import type { Log } from '../../ports/log.js'
import type { AuditConfig } from '../config/server-config.js'

/** Lines that may wait for the disk before calls are refused, bytes (`--audit-log-on-failure`). */
const WAITING_BYTES_MAX = 64 * 1024

/** Controls of terminals and of the direction of text, which JSON lets stand. */
const UNSEEN = /[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g

export interface AuditLog {
  write(entry: AuditEntry): void
  readonly isBlocked: boolean
  /** Writes what waits before the end. */
  flush(): void
}

/** A line as JSON, in which no character of a client can move a terminal's cursor. */
export function auditLine(entry: AuditEntry, now: Date): string {
  const { method, user, certificate, address, keys, about, outcome, error } = entry
  const fields = {
    ts: now.toISOString(),
    method,
    outcome,
    user,
    ...(certificate === '' ? {} : { certificate }),
    address,
    ...(keys.length === 0 ? {} : { keys }),
    ...(about.length === 0 ? {} : { about }),
    ...(error === '' ? {} : { error }),
    ...(entry.revision === 0 ? {} : { revision: entry.revision }),
    duration_ms: Number(entry.durationMs.toFixed(3)),
  }
  const escaped = (character: string): string =>
    `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  return `${JSON.stringify(fields).replace(UNSEEN, escaped)}\n`
}

/** Opens the audit log; undefined = none is wanted. Throws when it cannot be opened. */
export function openAuditLog(
  { output: name, level, blocksOnFailure, rotation }: AuditConfig,
  { log, metrics }: { readonly log: Log; readonly metrics: Metrics },
): AuditLog | undefined {
  if (name === '' || level === 'none') return undefined
  const output = new LogOutput(openLogSink(name, rotation), {
    onStalled: (error) => log.warn('failed to write the audit log', { 'audit-log': name, error }),
    onResumed: (lostLines) =>
      log.warn('the audit log is written again', { 'audit-log': name, 'lost-lines': lostLines }),
  })
  metrics.onScrape(() => metrics.set('etcd_server_audit_lines_lost_total', output.lostLines))
  return {
    write: (entry) => output.write(auditLine(entry, new Date())),
    get isBlocked() {
      return blocksOnFailure && output.waitingBytes > WAITING_BYTES_MAX
    },
    flush: () => output.flush(),
  }
}
