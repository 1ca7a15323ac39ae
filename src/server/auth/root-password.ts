import { stripQuotes } from '../../cli/strip-quotes.js'
import { METHODS } from '../../client/methods.js'
import type { ClientChannel } from '../../net/grpc/client-channel.js'
import { readPasswordFile } from '../../platform/fs/text-file.js'
import { sleep } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'

const VARIABLE = 'ETCD_ROOT_PASSWORD'
const FILE_VARIABLE = `${VARIABLE}_FILE`
/** Explicitly allows running without authentication. */
const NO_AUTH_VARIABLE = 'ALLOW_NONE_AUTHENTICATION'
const YES = /^(?:yes|true|1)$/i

const ROOT = 'root'
/** Retries are needed: several members may do this at once, and there may be no leader yet. */
const ATTEMPTS_MAX = 60
const PAUSE_MS = 500
/** Pauses for which a follower waits for the leader, which usually has the password too. */
const FOLLOWER_PAUSES_MAX = 12

/**
 * Reads the root password from ETCD_ROOT_PASSWORD or from the file named by
 * ETCD_ROOT_PASSWORD_FILE, as container images of etcd do; undefined if neither is set. Deletes the
 * variables, so that they reach neither the log nor child processes. Throws if the password is
 * empty, unless ALLOW_NONE_AUTHENTICATION is set.
 */
export function takeRootPassword(environment: NodeJS.ProcessEnv): string | undefined {
  const { [VARIABLE]: given, [FILE_VARIABLE]: file, [NO_AUTH_VARIABLE]: open = '' } = environment
  delete environment[VARIABLE]
  delete environment[FILE_VARIABLE]
  if (given === undefined && file === undefined) return undefined
  const password = given || (file ? readPasswordFile(file) : '')
  if (password !== '') return password
  if (YES.test(open)) return undefined
  throw new Error(
    `${VARIABLE} is empty: give the password of the user root, or ${NO_AUTH_VARIABLE}=yes to ` +
      'run without authentication',
  )
}

/**
 * For a start without a root password: the error if ALLOW_NONE_AUTHENTICATION forbids serving while
 * authentication is disabled.
 */
export function missingPasswordProblem(environment: NodeJS.ProcessEnv): string | undefined {
  const value = stripQuotes(environment[NO_AUTH_VARIABLE] ?? '').trim()
  if (value === '' || YES.test(value)) return undefined
  return (
    `${NO_AUTH_VARIABLE}=${value} needs a root password: set ${VARIABLE}, or ` +
    `${NO_AUTH_VARIABLE}=yes to run without authentication`
  )
}

interface RootAuthOptions {
  /** The member's API, before any client can call it. */
  readonly channel: ClientChannel
  readonly password: string
  readonly isEnabled: () => boolean
  readonly isLeader: () => boolean
  readonly log: Log
}

/**
 * If authentication is disabled, sets the root password and enables it. Rejects with the last error
 * if that fails, so that the member never serves clients unprotected.
 */
export async function bootstrapRootAuth(options: RootAuthOptions): Promise<void> {
  const { isEnabled, isLeader, log, password } = options
  // If all members of a new cluster added the user, each would log the others' attempts as failed.
  for (let pause = 0; pause < FOLLOWER_PAUSES_MAX && !isEnabled() && !isLeader(); pause += 1)
    await sleep(PAUSE_MS)
  for (let attempt = 1; !isEnabled(); attempt += 1) {
    try {
      await enableAuthentication(options)
      log.info('enabled authentication with the configured root password')
      if (password !== password.trim())
        log.warn('the root password begins or ends with whitespace, which is part of the password')
      return
    } catch (error) {
      if (attempt === ATTEMPTS_MAX) throw error
    }
    await sleep(PAUSE_MS)
  }
}

async function enableAuthentication({ channel, password }: RootAuthOptions): Promise<void> {
  const { users } = await channel.unary(METHODS.userList, {})
  const user = { name: ROOT, password }
  if (users.includes(ROOT)) await channel.unary(METHODS.userChangePassword, user)
  else await channel.unary(METHODS.userAdd, user)
  const { roles } = await channel.unary(METHODS.roleList, {})
  if (!roles.includes(ROOT)) await channel.unary(METHODS.roleAdd, { name: ROOT })
  await channel.unary(METHODS.userGrantRole, { user: ROOT, role: ROOT })
  await channel.unary(METHODS.authEnable, {})
}
