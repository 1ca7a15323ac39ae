/** The global flags that a suggested command needs to reach the same cluster. */
import type { Connection } from '../../../diagnosis/examination.js'
import { variableOf } from './environment.js'
import type { Session } from './session.js'

/** The effective endpoints, TLS flags and user name of a session. Never a password or a token. */
export async function connectionOf(session: Session): Promise<Connection> {
  const { endpoints, tls, user } = await session.settings()
  const { flags, environment } = session
  const variables = Object.fromEntries(
    ['endpoints', 'command-timeout'].map(variableOf).flatMap((name) => {
      const value = environment[name]
      return value === undefined || value === '' ? [] : [[name, value] as const]
    }),
  )
  const given = (name: string): readonly string[] =>
    flags.text(name) === '' ? [] : [`--${name}`, flags.text(name)]
  // The variable may include the password, and etcdctl rejects a flag that differs from it.
  const namesUser = user !== undefined && !environment[variableOf('user')]
  return {
    endpoints,
    flags: [
      ...['cacert', 'cert', 'key'].flatMap(given),
      ...(flags.isOn('insecure-transport') ? [] : ['--insecure-transport=false']),
      ...(flags.isOn('insecure-skip-tls-verify') ? ['--insecure-skip-tls-verify'] : []),
      // Certificates are then verified against the domain instead of the endpoint.
      ...(tls?.serverName
        ? ['--insecure-discovery=false', ...['discovery-srv', 'discovery-srv-name'].flatMap(given)]
        : []),
      ...(namesUser ? ['--user', user] : []),
    ],
    variables,
  }
}
