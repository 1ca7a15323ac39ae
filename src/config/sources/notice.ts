/** Severity of a log line. The process exits after `fatal`. */
type NoticeLevel = 'info' | 'warn' | 'error' | 'fatal'

/**
 * A deferred log line. The configuration is read before the logger exists, so its lines are
 * collected, and the caller logs them in order.
 */
export interface Notice {
  readonly level: NoticeLevel
  /** The `msg` field of the line. */
  readonly message: string
  /** The fields after `msg`, in order. */
  readonly fields: Readonly<Record<string, string | number | readonly string[]>>
}

/** Builds a notice; most have no fields. */
export function notice(level: NoticeLevel, message: string, fields: Notice['fields'] = {}): Notice {
  return { level, message, fields }
}
