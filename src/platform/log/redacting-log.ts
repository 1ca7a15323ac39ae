import { isError } from '../../base/any-realm.js'
import { redactUrlPasswords } from '../../base/format/redact-url-passwords.js'
import type { Log, LogFields } from '../../ports/log.js'

function redacted(value: unknown): unknown {
  if (typeof value === 'string') return redactUrlPasswords(value)
  if (Array.isArray(value)) return value.map(redacted)
  if (!isError(value)) return value
  const message = redactUrlPasswords(value.message)
  return message === value.message ? value : new Error(message)
}

const redactedFields = (fields: LogFields): LogFields =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, redacted(value)]))

/** Masks the passwords of URLs for a log that an embedding program supplies. */
export function redactingLog(target: Log): Log {
  const writer =
    (level: 'debug' | 'info' | 'warn' | 'error') =>
    (message: string, fields?: LogFields): void =>
      target[level](redactUrlPasswords(message), fields && redactedFields(fields))
  return {
    get isDebugEnabled() {
      return target.isDebugEnabled
    },
    debug: writer('debug'),
    info: writer('info'),
    warn: writer('warn'),
    error: writer('error'),
  }
}
