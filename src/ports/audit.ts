/** Interface to the audit log. Types only. */

/** Which calls are logged: none, writes and denied calls, all, or only denied calls. */
export type AuditLevel = 'none' | 'write' | 'all' | 'denied'

/** One key, or the range from `key` to `range_end`. Invalid UTF-8 bytes are lone surrogates. */
export interface AuditedRange {
  readonly key: string
  readonly range_end?: string
}

/** One line of the audit log. */
export interface AuditEntry {
  /** For example `KV/Put`, or `PUT /v2/keys` for the v2 API. */
  readonly method: string
  /** '' = the caller sent no credentials, or invalid ones. */
  readonly user: string
  /** Common name in the client's certificate; '' = there is none. */
  readonly certificate: string
  readonly address: string
  readonly keys: readonly AuditedRange[]
  /** The users, roles, leases and members that the call concerned. */
  readonly about: readonly string[]
  /** Name of the gRPC status, or of the HTTP status for the v2 API. */
  readonly outcome: string
  /** The error message; '' on success. */
  readonly error: string
  /** The store revision in the response; 0 if it has none. */
  readonly revision: number
  readonly durationMs: number
}

/** Receives audit entries. */
export interface AuditSink {
  readonly level: AuditLevel
  readonly nowMs: () => number
  /**
   * Calls `respond` when the client may learn the outcome: at once, or in the blocking mode when
   * the line would survive a crash of the process.
   */
  readonly write: (entry: AuditEntry, respond?: () => void) => void
  /** Whether calls must be rejected for now, because they could not be logged. */
  readonly isBlocked: () => boolean
}
