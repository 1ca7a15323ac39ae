import { failureText } from '../../base/failure-text.js'
import type { Notice } from '../../config/sources/notice.js'
import { createLog, type LogOptions, type ProcessLog } from '../../platform/log/log.js'

/** The log settings that apply until the configuration is parsed. */
const EARLY_LOG: LogOptions = { level: 'info', format: 'json', outputs: ['stderr'] }

/**
 * Opens the configured server log. If an output cannot be opened, this writes etcd's message for
 * invalid flags to standard error and returns undefined.
 */
export function openLog(options: LogOptions = EARLY_LOG): ProcessLog | undefined {
  try {
    return createLog(options)
  } catch (error) {
    createLog(EARLY_LOG).warn('failed to verify flags', { error: failureText(error) })
    return undefined
  }
}

/** Logs the notices that were collected before the log was open. */
export function logNotices(log: ProcessLog, notices: readonly Notice[]): void {
  for (const { level, message, fields } of notices) log[level](message, fields)
}
