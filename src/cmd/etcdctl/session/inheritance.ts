/**
 * What a command would inherit from etcd's `etcdctl`, but does not inherit from Node.js. The
 * launcher records it before Node.js starts (`bin/record-inheritance.sh`).
 */
import { constants } from 'node:os'
import type { Environment } from './environment.js'

/** The variables that the launcher adds. */
const OWN_VARIABLES = ['INHERITED_STATE', 'SIGHUP_IGNORED']
/** Besides SIGHUP, Go keeps these signals ignored, unless the program handles them. */
const KEPT_SIGNALS = ['SIGINT', 'SIGTSTP', 'SIGTTIN', 'SIGTTOU'] as const

export interface Inheritance {
  readonly environment: Environment
  readonly ignoredSignals: readonly NodeJS.Signals[]
  /** The soft limit of open files, as `ulimit` prints it; undefined if it is unknown. */
  readonly openFilesMax: string | undefined
  /** The open descriptors other than 0, 1 and 2. */
  readonly descriptors: readonly number[]
}

/** The variables of `/proc/PID/environ`, given in base64. */
function parseEnvironment(encoded: string): Environment {
  const entries = Buffer.from(encoded, 'base64').toString().split('\0')
  return Object.fromEntries(
    entries.flatMap((entry) => {
      const at = entry.indexOf('=')
      return at > 0 ? [[entry.slice(0, at), entry.slice(at + 1)]] : []
    }),
  )
}

/** Reads the launcher's record from the environment of this process. The record may be missing. */
export function inheritanceOf(given: Environment): Inheritance {
  const fields = given.INHERITED_STATE?.split(':') ?? []
  // The record may be that of an ancestor.
  const [, limit = '', mask = '', descriptors = '', variables = ''] =
    fields[0] === String(process.pid) ? fields : []
  const ignored = Number.parseInt(mask.slice(-8), 16)
  const isKept = (signal: (typeof KEPT_SIGNALS)[number]): boolean =>
    ((ignored >>> (constants.signals[signal] - 1)) & 1) === 1 && process.listenerCount(signal) === 0
  const original = Object.entries(variables === '' ? given : parseEnvironment(variables))
  return {
    environment: Object.fromEntries(original.filter(([name]) => !OWN_VARIABLES.includes(name))),
    ignoredSignals: [
      ...(given.SIGHUP_IGNORED === '1' ? (['SIGHUP'] as const) : []),
      ...KEPT_SIGNALS.filter(isKept),
    ],
    openFilesMax: /^(\d+|unlimited)$/.test(limit) ? limit : undefined,
    descriptors: descriptors
      .split(' ')
      .map(Number)
      .filter((descriptor) => descriptor > 2),
  }
}
