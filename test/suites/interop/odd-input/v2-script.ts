/** Random v2 requests that change keys, users, roles and members. */

import { OddValues, oddUrl, oneIn } from '../../../support/odd-input/odd-values.js'
import { pick, type Random } from '../../crash/random.js'
import type { HttpRequest, IsolatedMember } from './isolated-member.js'

const headers = { 'content-type': 'application/json' }
const FLAGS = ['dir', 'recursive', 'prevExist', 'refresh', 'noValueOnSuccess']
const BOOLEANS = ['true', 'true', 'true', 'false', '1', 'T', '', 'yes']
const UNSIGNED = ['18446744073709551615', '18446744073709551616', '9223372036854775808', '0', '']
/** Invalid, or too long to expire. */
const LASTING_TTLS = ['', '-1', '1e3', '+5000', '0x10', '100000', '2147483648', '4294967297']

const escaped = (text: string): string =>
  text.replace(/[^\w.-]/g, (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`)

function keyRequest(random: Random, values: OddValues, directory: string, ttl: () => string) {
  const fields: [string, string][] = [['value', values.text()]]
  for (const flag of FLAGS) if (oneIn(random, 6)) fields.push([flag, pick(random, BOOLEANS)])
  if (oneIn(random, 8)) fields.push(['prevValue', values.text()])
  if (oneIn(random, 8)) fields.push(['prevIndex', pick(random, [values.number(), ...UNSIGNED])])
  if (oneIn(random, 4)) fields.push(['ttl', ttl()])
  const key = Array.from({ length: 1 + random(3) }, () => escaped(values.text())).join('/')
  const query = fields.map(([name, value]) => `${name}=${escaped(value)}`).join('&')
  const method = pick(random, ['PUT', 'PUT', 'POST', 'DELETE'])
  return { method, path: `/v2/keys/${directory}/${key}?${query}` }
}

function authRequest(random: Random, values: OddValues): HttpRequest {
  // etcd 3.4 garbles a `%` in its error messages, and accepts passwords that bcrypt truncates.
  const text = () => values.text().replace('%', '').slice(0, 72)
  const name = text()
  const texts = () => Array.from({ length: random(3) }, text)
  const permissions = () => ({ kv: { read: texts(), write: texts() } })
  const isUser = oneIn(random, 2)
  const change = pick(random, [isUser ? 'roles' : 'permissions', 'grant', 'revoke'])
  const body = isUser
    ? { user: name, [change]: texts(), ...(change === 'roles' && { password: text() }) }
    : { role: name, [change]: permissions() }
  const path = `/v2/auth/${isUser ? 'users' : 'roles'}/${escaped(name)}`
  if (oneIn(random, 5)) return { method: 'DELETE', path }
  return { method: 'PUT', path, headers, body: JSON.stringify(body) }
}

/**
 * `compared` has the same results in etcd 3.4. `uncompared` has TTLs that may expire at any moment, and peer URLs, which
 * that version parses by older rules. It leaves the directory `/compared` alone.
 */
export function v2Script(random: Random, length: number, memberId: string) {
  const values = new OddValues(random)
  const compared = Array.from({ length }, () =>
    oneIn(random, 4)
      ? authRequest(random, values)
      : keyRequest(random, values, 'compared', () => pick(random, LASTING_TTLS)),
  )
  const uncompared = Array.from({ length: length / 4 }, (): HttpRequest => {
    if (oneIn(random, 3)) {
      const body = JSON.stringify({ peerURLs: [oddUrl(random)] })
      return { method: 'PUT', path: `/v2/members/${memberId}`, headers, body }
    }
    const ttl = pick(random, [values.number(), ...UNSIGNED])
    return { method: 'PUT', path: `/v2/keys/expiring/${escaped(values.text())}x?ttl=${ttl}` }
  })
  return { compared, uncompared }
}

/** The response without the times. Redirects have a different status and page in older versions of Go. */
export async function sendV2(member: IsolatedMember, request: HttpRequest): Promise<string> {
  const { status, body } = await member.http(request)
  if (status === 301 || status === 307) return 'redirect'
  const masked = body
    .replace(/"expiration":"[^"]*","ttl":\d+/g, '"ttl":"some"')
    // An error shows a `prevIndex` above 2^53 as the highest index that this server can have.
    .replace(/\d{16,} != /, 'large != ')
  return `${status} ${masked}`
}

export const ALL_KEYS = { method: 'GET', path: '/v2/keys/compared?recursive=true&sorted=true' }

/** The compared keys, the users and the roles. */
export const v2StateOf = (member: IsolatedMember): Promise<readonly string[]> =>
  Promise.all(
    [ALL_KEYS.path, '/v2/auth/users', '/v2/auth/roles'].map((path) =>
      sendV2(member, { method: 'GET', path }),
    ),
  )
