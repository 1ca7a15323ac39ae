import type { Metrics } from '../../api/ops/metrics.js'
import type { AuditConfig } from '../../config/server-config.js'
import { LogOutput } from '../../platform/log/log-output.js'
import { openLogSink } from '../../platform/log/open-log-sink.js'
import { setInterval } from '../../platform/timers.js'
import type { AuditEntry, AuditSink } from '../../ports/audit.js'
import type { Log } from '../../ports/log.js'

/** Bytes that may be queued for the disk before calls are rejected (`--audit-log-on-failure`). */
const QUEUED_BYTES_MAX = 64 * 1024

/** Calls are also rejected once responses have waited this long without any line being written. */
const STALL_MS = 3000

/** How often a blocking audit log is checked. It also limits the rate of the warnings. */
const CHECK_MS = 1000

/** Lines are written in batches, which saves a thread switch per call. */
const LAG_BYTES = 32 * 1024

/** Terminal and bidirectional control characters that JSON.stringify does not escape. */
const CONTROL_CHARACTERS = /[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g

export interface AuditLog extends Pick<AuditSink, 'write'> {
  readonly isBlocked: boolean
  /** Writes the queued lines and closes the file. Call it at shutdown. */
  flush(): void
}

/** Formats an entry as one JSON line, escaped so that client input cannot control a terminal. */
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
  return `${JSON.stringify(fields).replace(CONTROL_CHARACTERS, escaped)}\n`
}

/** Opens the audit log; undefined if it is disabled. Throws if it cannot be opened. */
export function openAuditLog(
  { output: name, level, blocksOnFailure, rotation }: AuditConfig,
  { log, metrics }: { readonly log: Log; readonly metrics: Metrics },
): AuditLog | undefined {
  if (name === '' || level === 'none') return undefined
  const sink = openLogSink(name, { rotation, isPrivate: true, lagBytes: LAG_BYTES })
  const output = new LogOutput(sink, {
    onStalled: (error) => log.warn('failed to write the audit log', { 'audit-log': name, error }),
    onResumed: (lostLines) =>
      log.warn('audit log writes have resumed', { 'audit-log': name, 'lost-lines': lostLines }),
  })
  metrics.onScrape(() => metrics.set('etcd_server_audit_lines_lost_total', output.lostLines))
  let heldCount = 0
  let progressMs = 0
  const write = (entry: AuditEntry, respond?: () => void): void => {
    const line = auditLine(entry, new Date())
    if (!blocksOnFailure || respond === undefined) {
      output.write(line)
      respond?.()
      return
    }
    if (heldCount++ === 0) progressMs = performance.now()
    output.write(line, () => {
      heldCount--
      progressMs = performance.now()
      respond()
    })
  }
  let isReported = false
  const checkBlocked = (): boolean => {
    const isStalled = heldCount > 0 && performance.now() - progressMs > STALL_MS
    const isBlocked = isStalled || output.waitingBytes > QUEUED_BYTES_MAX
    if (isBlocked && !isReported) {
      isReported = true
      const error = sink.failure ?? 'the destination accepts no data'
      log.warn('failed to write the audit log; rejecting requests', { 'audit-log': name, error })
    }
    return isBlocked
  }
  const poll = (): void => {
    if (checkBlocked() || !isReported) return
    isReported = false
    log.warn('audit log writes have resumed; accepting requests', { 'audit-log': name })
  }
  const timer = blocksOnFailure ? setInterval(poll, CHECK_MS).unref() : undefined
  return {
    write,
    get isBlocked() {
      return blocksOnFailure && checkBlocked()
    },
    flush: () => {
      clearInterval(timer)
      output.flush()
      sink.close?.()
    },
  }
}
