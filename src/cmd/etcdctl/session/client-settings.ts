/** Builds client options from the global flags. */
import { failureText } from '../../../base/failure-text.js'
import { badArguments, CommandFailure, EXIT } from '../../../cli/command-failure.js'
import type { Console } from '../../../cli/console.js'
import type { FlagValues } from '../../../cli/flag.js'
import type { ClientOptions } from '../../../client/client.js'
import { discoverEndpoints } from './discover-endpoints.js'
import { askPassword } from './password.js'

interface Credentials {
  readonly user?: string
  readonly password?: string
}

/** Accepts `name:password`, or a name with a separate password. Prompts if there is no password. */
export async function userFrom(
  console: Console,
  given: Required<Credentials> & { readonly prompt: string },
): Promise<Credentials> {
  const { user, password, prompt } = given
  if (user === '') return {}
  if (password !== '') return { user, password }
  const colon = user.indexOf(':')
  if (colon >= 0) return { user: user.slice(0, colon), password: user.slice(colon + 1) }
  return { user, password: await askPassword(console, prompt) }
}

interface TlsFlags {
  readonly certFile: string
  readonly keyFile: string
  readonly caFile: string
  readonly serverName?: string
  readonly skipVerify?: boolean
  /** Whether to use plaintext when no TLS file is given. */
  readonly isInsecure: boolean
}

export function tlsFrom({ isInsecure, ...tls }: TlsFlags): ClientOptions['tls'] {
  const { certFile, keyFile, caFile, serverName = '' } = tls
  if ((certFile === '') !== (keyFile === '')) {
    throw badArguments(
      `KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`,
    )
  }
  const isAsked = [certFile, keyFile, caFile, serverName].some((text) => text !== '')
  return isAsked || !isInsecure ? tls : undefined
}

function tlsOf(flags: FlagValues, endpoints: readonly string[]): ClientOptions['tls'] {
  for (const name of ['cert', 'key', 'cacert']) {
    if (flags.isGiven(name) && flags.text(name) === '') {
      throw badArguments(`empty string is passed to --${name} option`)
    }
  }
  const skipVerify = flags.isOn('insecure-skip-tls-verify')
  const isSecure = endpoints.every((endpoint) => /^https:\/\//i.test(endpoint))
  return tlsFrom({
    certFile: flags.text('cert'),
    keyFile: flags.text('key'),
    caFile: flags.text('cacert'),
    serverName: flags.isOn('insecure-discovery') ? '' : flags.text('discovery-srv'),
    skipVerify,
    // etcd's etcdctl ignores --insecure-skip-tls-verify when only the URL scheme selects TLS.
    isInsecure: flags.isOn('insecure-transport') && !(skipVerify && isSecure),
  })
}

async function discoveredEndpoints(
  flags: FlagValues,
  console: Console,
): Promise<readonly string[]> {
  const domain = flags.text('discovery-srv')
  if (domain === '') return []
  const name = flags.text('discovery-srv-name')
  const isInsecure = flags.isOn('insecure-discovery')
  try {
    return await discoverEndpoints({ domain, name, isInsecure }, console)
  } catch (error) {
    throw new CommandFailure(failureText(error), EXIT.error, error)
  }
}

/**
 * Also accepts spaces and semicolons as separators, a trailing comma, and the brackets that
 * templates print around a list. Lists with a unix socket are split at commas only, because a
 * socket path may contain those characters.
 */
export function namedEndpoints(flags: FlagValues): readonly string[] {
  const all = flags.list('endpoints').join(',')
  if (/(?:^|,)\s*unixs?:/i.test(all)) return flags.list('endpoints').map((one) => one.trim())
  return all
    .replace(/^\s*\[(.*:\d+\/?)\]\s*$/, '$1')
    .split(/[\s,;]+/)
    .filter((one) => one !== '')
}

export async function clientSettings(
  flags: FlagValues,
  console: Console,
): Promise<
  ClientOptions & Readonly<{ endpoints: readonly string[]; password?: string | undefined }>
> {
  const discovered = await discoveredEndpoints(flags, console)
  const user = await userFrom(console, {
    user: flags.text('user'),
    password: flags.text('password'),
    prompt: 'Password: ',
  })
  const endpoints = discovered.length > 0 ? discovered : namedEndpoints(flags)
  return {
    ...loginTimeoutOf(flags, user),
    endpoints,
    keepAliveTimeMs: flags.number('keepalive-time'),
    keepAliveTimeoutMs: flags.number('keepalive-timeout'),
    token: flags.text('auth-jwt-token').trim() || undefined,
    requestBytesMax: flags.number('max-request-bytes') || undefined,
    responseBytesMax: flags.number('max-recv-bytes') || undefined,
    tls: tlsOf(flags, endpoints),
    ...user,
  }
}

/** As in etcd's client, the dial timeout applies only to authentication. Calls have their own. */
export const loginTimeoutOf = (
  flags: FlagValues,
  { user }: Pick<ClientOptions, 'user'>,
): Pick<ClientOptions, 'dialTimeoutMs'> =>
  user === undefined ? {} : { dialTimeoutMs: flags.number('dial-timeout') }
