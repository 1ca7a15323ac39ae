/**
 * Hints that follow etcd's error messages. Connection and authentication hints are always printed,
 * the others only in a terminal.
 */
import { type Command, nameOf } from '../../../cli/command.js'
import { editDistance } from '../../../cli/edit-distance.js'
import type { Flag } from '../../../cli/flag.js'

/** Maximum edit distance at which a command or flag is suggested. */
const DISTANCE_MAX = 2

type Hints = readonly (readonly [part: RegExp, hint: string])[]

/** The manual's first step in an outage. */
export const RUN_DOCTOR = 'Run `etcdctl doctor`, which works without a quorum.'

/** Hints for errors that would fail every command, matched against the error message. */
const BLOCKING_HINTS: Hints = [
  [/user name is empty/, 'Authentication is enabled: pass --user NAME[:PASSWORD].'],
  [/etcdserver: no leader/, `The quorum is lost, or the member is cut off from it. ${RUN_DOCTOR}`],
]

/** Hints for terminals only, matched against the error message. */
const TERMINAL_HINTS: Hints = [
  [/permission denied/, "`etcdctl user get NAME --detail` shows a user's permissions."],
  [
    /database space exceeded/,
    'Free space with `etcdctl compaction REVISION`, then run `etcdctl alarm disarm`. Members ' +
      'of etcd also need `etcdctl defrag` before that.',
  ],
  [/revision has been compacted/, 'Request a later revision, or omit --rev.'],
  [/future revision/, '`etcdctl endpoint status -w json` shows the current revision.'],
  [/root user does not exist/, 'Create it with `etcdctl user add root`.'],
  [
    /too many requests|request is too large/,
    'The request exceeds a server limit; see the flags in `etcd --help`.',
  ],
]

/** The last failed connection attempt, which etcd's error messages omit. */
export interface LastAttempt {
  readonly attempt: string
  /** The endpoints at which it failed, or all of them if that is unknown. */
  readonly endpoints: readonly string[]
  /** Whether endpoints without a scheme use TLS. */
  readonly hasTlsOptions?: boolean
}

const findHint = (hints: Hints, message: string): string | undefined =>
  hints.find(([part]) => part.test(message))?.[1]

/** The endpoints with their scheme replaced. */
const withScheme = (scheme: string, endpoints: readonly string[]): string =>
  endpoints.map((one) => `${scheme}://${one.replace(/^[a-z]+:\/\//i, '')}`).join(',')

/** A hint about the connection, if the last attempt shows what is wrong. */
function connectionHint({ attempt, endpoints, hasTlsOptions }: LastAttempt): string | undefined {
  const where = endpoints.join(', ')
  const refusal = /connection refused|no such file/.exec(attempt)?.[0]
  if (refusal !== undefined) {
    const others = 'Start one with `etcd`, or select another with --endpoints.'
    return `No member listens at ${where} (${refusal}). ${others}`
  }
  const alert = /remote error: tls: ([a-z ]*certificate[a-z ]*)/.exec(attempt)?.[1]
  if (alert !== undefined) {
    const fix = 'pass --cert=FILE --key=FILE'
    return `${where} requires a client certificate that it trusts (${alert}): ${fix}`
  }
  const isPlaintext = endpoints.every((one) =>
    hasTlsOptions === true ? /^http:/i.test(one) : !/^(?:https|unixs):/i.test(one),
  )
  if (isPlaintext && /error reading server preface: (?!i\/o timeout)/.test(attempt)) {
    const secure = `--endpoints=${withScheme('https', endpoints)} --cacert=FILE`
    const port = 'Check that it is a client port (2379), not a peer port (2380).'
    return `${where} closed the plaintext connection. ${port} If it uses TLS, use https: ${secure}`
  }
  if (/does not look like a TLS handshake/.test(attempt)) {
    return `${where} does not use TLS, use http: --endpoints=${withScheme('http', endpoints)}`
  }
  if (/unknown authority/.test(attempt)) {
    return `The certificate of ${where} is signed by an unknown CA: pass --cacert=FILE`
  }
  if (/legacy Common Name|certificate is (?:not )?valid for|any IP SANs/.test(attempt)) {
    const fix = 'connect with a name that it lists, or reissue it with a matching subjectAltName'
    return `The certificate of ${where} is not valid for that endpoint: ${fix}.`
  }
  if (/proxy \S+, asked for/.test(attempt)) {
    return 'HTTPS_PROXY routes the connection through a proxy. To bypass it, set NO_PROXY=HOST,...'
  }
  if (/desc = context deadline exceeded$/.test(attempt)) {
    return (
      `${where} accepted the connection but did not respond in time; the cluster may have no ` +
      `leader. ${RUN_DOCTOR}`
    )
  }
  return undefined
}

/** A hint about an error that blocks every command. Also printed outside a terminal. */
export const blockingErrorHint = (message: string, reached: LastAttempt): string | undefined =>
  findHint(BLOCKING_HINTS, message) ?? connectionHint(reached)

/** Any hint about the error, for a terminal. */
export function errorHint(message: string, reached: LastAttempt): string | undefined {
  const known = findHint(TERMINAL_HINTS, message) ?? blockingErrorHint(message, reached)
  if (known !== undefined) return known
  const { attempt, endpoints } = reached
  const where = endpoints.join(', ')
  if (/handshake|certificate/.test(attempt)) {
    return `The TLS handshake with ${where} failed: ${attempt.replace(/^.*desc = /, '')}`
  }
  return attempt === '' ? undefined : `The last attempt at ${where} failed: ${attempt}`
}

/**
 * Suggests a similar command among those that etcd's etcdctl lacks. The error message itself
 * suggests the others.
 */
export function commandHint(message: string, program: Command<unknown>): string | undefined {
  const typed = /^unknown command "([^"]+)" for \S+$/.exec(message)?.[1]
  const near = (program.commands ?? []).find(
    (command) =>
      command.isExtension === true &&
      command.isHidden !== true &&
      editDistance(typed ?? '', nameOf(command)) <= DISTANCE_MAX,
  )
  return typed === undefined || near === undefined ? undefined : `Did you mean ${nameOf(near)}?`
}

/** Suggests a known flag that is similar to an unknown one. */
export function flagHint(message: string, flags: readonly Flag[]): string | undefined {
  const typed = /^unknown flag: --(.+)$/.exec(message)?.[1]
  if (typed === undefined) return undefined
  const near = flags
    .map(({ name }) => ({ name, distance: editDistance(typed, name) }))
    .filter(({ distance }) => distance <= DISTANCE_MAX)
    .sort((left, right) => left.distance - right.distance)[0]
  return near === undefined ? undefined : `Did you mean --${near.name}?`
}
