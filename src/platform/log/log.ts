import { type DestinationStream, type Logger, pino } from 'pino'
import { isError } from '../../base/any-realm.js'
import type { Log, LogFields } from '../../ports/log.js'
import { peekCallSite, takeCallSite } from './call-site.js'
import type { RotationRules } from './log-file.js'
import { LogOutput } from './log-output.js'
import { logPackageOf } from './log-packages.js'
import { openLogSink } from './open-log-sink.js'

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'dpanic' | 'panic' | 'fatal'

export interface LogOptions {
  /** Lines below this are not written. */
  readonly level: LogLevel
  /** Per-package levels that override `level`; `*` = all other packages. */
  readonly packageLevels?: ReadonlyMap<string, LogLevel>
  /** `json` is zap's shape; `console` is zap's tab-separated form. */
  readonly format: 'json' | 'console'
  /** `stderr`, `stdout` or file paths; `default` means stderr. */
  readonly outputs: readonly string[]
  /** Rotation of log files. Without it they grow indefinitely. */
  readonly rotation?: RotationRules | undefined
}

/** The Log that the process owns. It can also log a fatal error, and be flushed. */
export interface ProcessLog extends Log {
  /** Logs at zap's fatal level, as etcd does. The caller exits the process. */
  fatal(message: string, fields?: LogFields): void
  /** Writes queued lines, waiting only briefly for a slow reader. */
  flush(): void
  /** Lines dropped per output, because of a full disk, a closed pipe or a stalled reader. */
  lostLines(): ReadonlyMap<string, number>
}

/** pino has no level between error and fatal; nothing of ours is logged there. */
const PINO_LEVELS = {
  debug: 'debug',
  info: 'info',
  warn: 'warn',
  error: 'error',
  dpanic: 'fatal',
  panic: 'fatal',
  fatal: 'fatal',
} as const

/**
 * RFC 3339 with microseconds, as late 3.5 prints it. Node's wall clock has milliseconds.
 */
const zapTimestamp = (): string => `${new Date().toISOString().slice(0, -1)}000Z`

function callerField(): string {
  const site = takeCallSite()
  return site === undefined ? '' : `,"caller":"${site}"`
}

/** One tab-separated line: time, level, caller, message, fields as JSON. */
function consoleLine(line: string): string {
  const { level, ts, caller, msg, ...fields } = JSON.parse(line) as Record<string, unknown>
  const columns = [ts, level, ...(caller === undefined ? [] : [caller]), msg].map(String)
  if (Object.keys(fields).length > 0) columns.push(JSON.stringify(fields))
  return `${columns.join('\t')}\n`
}

/** In ascending severity. */
const SEVERITIES: readonly LogLevel[] = [
  'debug',
  'info',
  'warn',
  'error',
  'dpanic',
  'panic',
  'fatal',
]

/** The lowest level that is enabled for any package. */
const lowestLevel = ({ level, packageLevels }: LogOptions): LogLevel => {
  const levels = [packageLevels?.get('*') ?? level, ...(packageLevels?.values() ?? [])]
  return SEVERITIES.find((known) => levels.includes(known)) ?? level
}

type OpenOutputs = ReadonlyMap<string, LogOutput>

/**
 * Opens the outputs. A failure of one is reported on all of them, and always on standard error,
 * where an operator looks when a log stops.
 */
function openOutputs({ outputs: names, format, rotation }: LogOptions): OpenOutputs {
  const outputs = new Map<string, LogOutput>()
  let extraStderr: LogOutput | undefined
  let hasStderr = false
  const report = (msg: string, fields: LogFields): void => {
    const line = `${JSON.stringify({ level: 'warn', ts: zapTimestamp(), msg, ...fields })}\n`
    const text = format === 'json' ? line : consoleLine(line)
    for (const output of outputs.values()) output.write(text)
    if (hasStderr) return
    extraStderr ??= open('stderr').output
    extraStderr.write(text)
  }
  const open = (name: string): { readonly output: LogOutput; readonly isStderr: boolean } => {
    const sink = openLogSink(name, { rotation })
    const output = new LogOutput(sink, {
      onStalled: (error) =>
        report('failed to write the log; continuing without it', { output: name, error }),
      onResumed: (lines) => report('log output has resumed', { output: name, 'lost-lines': lines }),
    })
    return { output, isStderr: sink.isStderr }
  }
  for (const name of names) {
    const { output, isStderr } = open(name)
    outputs.set(name, output)
    hasStderr ||= isStderr
  }
  return outputs
}

/**
 * Logs through pino in zap's JSON shape: level, ts, msg, then the fields. Throws if an output
 * cannot be opened. After that, logging never throws or blocks.
 */
export function createLog(options: LogOptions): ProcessLog {
  const outputs = openOutputs(options)
  const lowest = lowestLevel(options)
  const { level: otherLevel, packageLevels = new Map<string, LogLevel>() } = options
  const isWritten = (level: LogLevel, message: string): boolean => {
    if (packageLevels.size === 0) return true
    const ofPackage = packageLevels.get(logPackageOf(message, peekCallSite()))
    const least = ofPackage ?? packageLevels.get('*') ?? otherLevel
    return SEVERITIES.indexOf(level) >= SEVERITIES.indexOf(least)
  }
  const stream: DestinationStream = {
    write(line: string): void {
      const text = options.format === 'json' ? line : consoleLine(line)
      for (const output of outputs.values()) output.write(text)
    },
  }
  const logger: Logger = pino(
    {
      level: PINO_LEVELS[lowest],
      base: null,
      timestamp: () => `,"ts":"${zapTimestamp()}"${callerField()}`,
      messageKey: 'msg',
      // An Error would serialize to {}.
      serializers: { error: (error: unknown) => (isError(error) ? error.stack : error) },
      formatters: { level: (label) => ({ level: label }) },
    },
    stream,
  )
  const writer =
    (level: 'debug' | 'info' | 'warn' | 'error' | 'fatal') =>
    (message: string, fields?: LogFields): void => {
      if (isWritten(level, message)) logger[level]({ msg: message, ...fields })
    }
  return {
    isDebugEnabled: lowest === 'debug',
    debug: writer('debug'),
    info: writer('info'),
    warn: writer('warn'),
    error: writer('error'),
    fatal: writer('fatal'),
    flush: () => {
      for (const output of outputs.values()) output.flush()
    },
    lostLines: () => new Map([...outputs].map(([name, output]) => [name, output.lostLines])),
  }
}
