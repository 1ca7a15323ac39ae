import { type Parsed, refused, value } from '../../cli/go-value.js'
import { logPackages } from '../../platform/log/log-packages.js'
import { type Notice, notice } from '../sources/notice.js'
import type { Settings } from '../sources/settings.js'

/** Zap's levels, which --log-level takes. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'dpanic', 'panic', 'fatal'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/** The levels of etcd 3.4's logger with their short forms. A notice is a warning here. */
const LEVELS: Readonly<Record<string, LogLevel>> = {
  CRITICAL: 'fatal',
  C: 'fatal',
  ERROR: 'error',
  E: 'error',
  0: 'error',
  WARNING: 'warn',
  W: 'warn',
  1: 'warn',
  NOTICE: 'warn',
  N: 'warn',
  2: 'warn',
  INFO: 'info',
  I: 'info',
  3: 'info',
  DEBUG: 'debug',
  D: 'debug',
  4: 'debug',
  TRACE: 'debug',
  T: 'debug',
  5: 'debug',
}

/** A package name in etcd's documentation that was renamed in etcd 2.2. */
const OLDER_NAMES: Readonly<Record<string, string>> = { security: 'etcdserver/auth' }

/** Matches all packages that are not listed. */
const ALL = '*'

/** Parses `etcdserver=WARNING,*=DEBUG`. Error messages match etcd 3.4. */
function parsePackageLevels(text: string): Parsed<ReadonlyMap<string, LogLevel>> {
  const levels = new Map<string, LogLevel>()
  for (const part of text === '' ? [] : text.split(',')) {
    const [name = '', level = '', ...rest] = part.split('=')
    if (!part.includes('=') || rest.length > 0) {
      return refused(`oddly structured \`pkg=level\` option: ${part}`)
    }
    const known = Object.hasOwn(LEVELS, level) ? LEVELS[level] : undefined
    if (known === undefined) return refused(`couldn't parse log level ${level}`)
    levels.set(OLDER_NAMES[name] ?? name, known)
  }
  return value(levels)
}

/** The log level by package. `*` applies to all other packages. */
export function packageLevels(settings: Settings): ReadonlyMap<string, LogLevel> {
  const parsed = parsePackageLevels(settings.get('log-package-levels'))
  return parsed.kind === 'value' ? parsed.value : new Map()
}

/** As in etcd 3.4, an invalid value only causes a warning, and the default levels are used. */
export function packageLevelNotices(settings: Settings): readonly Notice[] {
  const parsed = parsePackageLevels(settings.get('log-package-levels'))
  const flag = '--log-package-levels'
  if (parsed.kind === 'refused') {
    const text = `couldn't parse log level string: ${parsed.reason}, continuing with default levels`
    return [notice('warn', text, { flag })]
  }
  const unknownPackages = [...parsed.value.keys()].filter(
    (name) => name !== ALL && !logPackages.has(name),
  )
  if (unknownPackages.length === 0) return []
  const fields = { flag, unknown: unknownPackages, known: [...logPackages].sort() }
  return [notice('warn', 'ignoring log levels of unknown packages', fields)]
}
