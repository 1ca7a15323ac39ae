import { isError } from '../../../base/any-realm.js'
import { failureText } from '../../../base/failure-text.js'
import { parseGoUrl } from '../../../base/net/go-url.js'
import { parseCsvList } from '../../../cli/csv-list.js'
import { goQuote } from '../../../cli/go-value.js'
import { tlsDialer } from '../../../client/transport/tls.js'
import { listMembers } from '../../../client/v2/admin.js'
import {
  ClusterClient,
  type SentRequest,
  V2Unavailable,
} from '../../../client/v2/cluster-client.js'
import { defaultRoute } from '../../../client/v2/http-route.js'
import { discoverEndpoints } from '../session/discover-endpoints.js'
import { askPassword } from '../session/password.js'
import { usageFailure, V2_EXIT, V2Exit, type V2Session } from './command.js'
import { hintLine } from './connection-hints.js'

/** A bare `host:port`, which Go's URL parser rejects. */
const BARE_ADDRESS = /^(?:\[[^\]]+\]|[^:/[\]]+):\d+$/
const DEFAULT_ENDPOINTS = 'http://127.0.0.1:2379,http://127.0.0.1:4001'

/** The first of these flags or environment variables that is set. */
function given(
  { global, environment }: V2Session,
  pairs: readonly (readonly [flag: string, variable: string])[],
): string {
  for (const [flag, variable] of pairs) {
    const found = global.text(flag) || environment[variable]
    if (found !== undefined && found !== '') return found
  }
  return ''
}

async function discovered(session: V2Session): Promise<readonly string[]> {
  const domain = given(session, [['discovery-srv', 'ETCDCTL_DISCOVERY_SRV']])
  if (domain === '') return []
  const { environment, global, console } = session
  const name = environment.ETCDCTL_DISCOVERY_SRV_NAME ?? ''
  const isInsecure =
    global.isOn('insecure-discovery') || (environment.ETCDCTL_INSECURE_DISCOVERY ?? '') !== ''
  try {
    return await discoverEndpoints({ domain, name, isInsecure }, console)
  } catch (error) {
    throw usageFailure(failureText(error))
  }
}

async function endpointsOf(session: V2Session): Promise<readonly string[]> {
  const found = await discovered(session)
  const listed = given(session, [
    ['endpoints', 'ETCDCTL_ENDPOINTS'],
    ['endpoint', 'ETCDCTL_ENDPOINT'],
    ['peers', 'ETCDCTL_PEERS'],
  ])
  const all = found.length > 0 ? found : endpointsIn(listed || DEFAULT_ENDPOINTS)
  const isSecure = Object.values(tlsFilesOf(session)).some((file) => file !== '')
  return all.map((endpoint) => {
    if (BARE_ADDRESS.test(endpoint)) return `${isSecure ? 'https' : 'http'}://${endpoint}`
    const url = parseGoUrl(endpoint)
    if (url.kind === 'refused') throw usageFailure(url.reason)
    return endpoint.includes('://') ? endpoint : `http://${endpoint}`
  })
}

/** Parses a list as the v3 commands do: quotes and a trailing comma are allowed. */
function endpointsIn(text: string): readonly string[] {
  const parsed = parseCsvList(text)
  const all = parsed.kind === 'value' ? parsed.value : text.split(',')
  return all.map((one) => one.trim()).filter((one) => one !== '')
}

export const tlsFilesOf = (session: V2Session) => ({
  caFile: given(session, [['ca-file', 'ETCDCTL_CA_FILE']]),
  certFile: given(session, [['cert-file', 'ETCDCTL_CERT_FILE']]),
  keyFile: given(session, [['key-file', 'ETCDCTL_KEY_FILE']]),
})

async function credentialsOf(
  session: V2Session,
): Promise<{ readonly username: string; readonly password: string } | undefined> {
  const text = given(session, [['username', 'ETCDCTL_USERNAME']])
  if (text === '') return undefined
  const colon = text.indexOf(':')
  if (colon >= 0) return { username: text.slice(0, colon), password: text.slice(colon + 1) }
  return { username: text, password: await askPassword(session.console, 'Password: ') }
}

/** A request as `--debug` shows it, without the password of a user. */
function curlOf({ method, url, body }: SentRequest): string {
  const shown = body?.replace(/("password":")(?:[^"\\]|\\.)+/, '$1***')
  return `curl -X ${method} ${url.href}${shown === undefined ? '' : ` -d ${goQuote(shown)}`}`
}

/** A client for exactly the endpoints in the global flags. */
export async function connectAsGiven(session: V2Session): Promise<ClusterClient> {
  const { global, console } = session
  const endpoints = await endpointsOf(session)
  try {
    return new ClusterClient({
      endpoints,
      route: defaultRoute(tlsDialer(tlsFilesOf(session)), session.environment),
      timeoutMs: global.number('timeout'),
      totalTimeoutMs: global.number('total-timeout'),
      credentials: await credentialsOf(session),
      onRequest: global.isOn('debug')
        ? (call) => console.err(`cURL Command: ${curlOf(call)}\n`)
        : undefined,
    })
  } catch (error) {
    throw usageFailure(failureText(error))
  }
}

/** A client for the endpoints that the members advertise, unless `--no-sync` is set. */
export async function connect(session: V2Session): Promise<ClusterClient> {
  const { global, console } = session
  const client = await connectAsGiven(session)
  const isDebug = global.isOn('debug')
  if (!global.isOn('no-sync')) {
    if (isDebug) {
      console.err(`start to sync cluster using endpoints(${client.endpoints.join(',')})\n`)
    }
    await synchronize(client, session)
    if (isDebug) console.err(`got endpoints(${client.endpoints.join(',')}) after sync\n`)
  }
  debugEndpoints(session, client)
  return client
}

/** Prints the endpoints in use, if `--debug` is on. */
export function debugEndpoints({ global, console }: V2Session, client: ClusterClient): void {
  if (global.isOn('debug')) console.err(`Cluster-Endpoints: ${client.endpoints.join(', ')}\n`)
}

async function synchronize(client: ClusterClient, { console }: V2Session): Promise<void> {
  try {
    const urls = (await listMembers(client)).flatMap(({ clientURLs }) => clientURLs)
    if (urls.length > 0) {
      client.setEndpoints(urls)
      return
    }
    console.err('etcd cluster has no published client endpoints.\n')
    console.err(
      "Try '--no-sync' if you want to access non-published client " +
        `endpoints(${client.endpoints.join(',')}).\n`,
    )
    throw new V2Exit(V2_EXIT.serverError, 'Error:  client: no endpoints available\n')
  } catch (error) {
    if (error instanceof V2Exit) throw error
    // A server that does not list its members may still have keys.
    if (error instanceof V2Unavailable && error.why === 'connection') {
      throw new V2Exit(V2_EXIT.badConnection, failureLines(error))
    }
  }
}

/** Formats an error as most commands print it. */
export function failureLines(error: unknown): string {
  const detail = error instanceof V2Unavailable && error.detail !== '' ? `${error.detail}\n` : ''
  const text = failureText(error)
  // A response body that is not JSON may explain more than the error does.
  const body = isError(error) && typeof error.cause === 'string' ? error.cause : ''
  return `Error:  ${text}\n${detail}${hintLine(text + body)}`
}
