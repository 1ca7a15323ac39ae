/**
 * The v2 and v3 APIs have separate keys and users. After an empty result in a terminal, a hint says
 * if the other API has the requested data. Scripts never trigger the extra request.
 */

import { bytesFromText, textFromBytes } from '../../../base/bytes/byte-text.js'
import { positional, shellCommand } from '../../../base/format/shell-word.js'
import { prefixEnd } from '../../../base/prefix-end.js'
import { type ClientOptions, EtcdClient } from '../../../client/client.js'
import { METHODS } from '../../../client/methods.js'
import { tlsDialer } from '../../../client/transport/tls.js'
import { RangeRequest } from '../../../wire/rpc.js'
import type { Session, Settings } from './session.js'

/** Kept short: a hint is not worth a long wait. */
const HINT_TIMEOUT_MS = 1000

/** What to look for. */
type Wanted = Readonly<{ kind: 'key'; key: string }> | Readonly<{ kind: 'user' | 'role' }>

/** The v2 command that shows the matching data, or undefined if there is none. Throws on errors. */
async function v2Command(settings: Settings, wanted: Wanted): Promise<string | undefined> {
  const { endpoints, tls, user, password = '' } = settings
  const { ClusterClient } = await import('../../../client/v2/cluster-client.js')
  const { defaultRoute } = await import('../../../client/v2/http-route.js')
  const scheme = tls === undefined ? 'http' : 'https'
  const client = new ClusterClient({
    endpoints: endpoints
      .filter((one) => !/^unixs?:/i.test(one))
      .map((one) => (one.includes('://') ? one : `${scheme}://${one}`)),
    timeoutMs: HINT_TIMEOUT_MS,
    totalTimeoutMs: HINT_TIMEOUT_MS,
    credentials: user === undefined ? undefined : { username: user, password },
    route: defaultRoute(tlsDialer(tls ?? {}), process.env),
  })
  if (wanted.kind !== 'key') {
    const { listNames } = await import('../../../client/v2/admin.js')
    const names = await listNames(client, `${wanted.kind}s`)
    return names.length === 0 ? undefined : `${wanted.kind} list`
  }
  const { requestKey, keyPath } = await import('../../../client/v2/keys.js')
  const { node } = await requestKey(client, { method: 'GET', path: keyPath(wanted.key) })
  const { key, dir: isDirectory = false, nodes = [] } = node
  if (!isDirectory)
    return key === undefined ? undefined : shellCommand(['get', ...positional(wanted.key)])
  // The root directory always exists.
  return nodes.length === 0 ? undefined : shellCommand(['ls', ...positional(wanted.key || '/')])
}

/** In a terminal, prints a hint if the v2 API has data that the v3 API lacks. */
export async function hintAtV2(session: Session, wanted: Wanted): Promise<void> {
  const { console } = session
  if (!console.isTerminal) return
  // The command has already printed its result, so errors of the lookup are ignored.
  const words = await v2Command(await session.settings(), wanted).catch(() => undefined)
  if (words !== undefined) {
    console.err(`The v2 API has matching data: ETCDCTL_API=2 etcdctl ${words}\n`)
  }
}

/** Like `hintAtV2`, for a watch on keys that do not exist in the v3 API. */
export async function hintDuringWatch(
  session: Session,
  { key, rangeEnd }: Readonly<{ key: Uint8Array; rangeEnd: Uint8Array }>,
): Promise<void> {
  if (!session.console.isTerminal) return
  const client = await session.client()
  const request = RangeRequest.create({ key, rangeEnd, countOnly: true })
  const options = { timeoutMs: HINT_TIMEOUT_MS }
  const { count } = await client.call(METHODS.range, request, options).catch(() => ({ count: 1 }))
  if (count === 0) await hintAtV2(session, { kind: 'key', key: textFromBytes(key) })
}

/** A hint if the v3 API has a key that the v2 API lacks; otherwise an empty string. */
export async function hintAtV3(settings: ClientOptions, key: string): Promise<string> {
  let client: EtcdClient | undefined
  try {
    client = new EtcdClient(settings)
    const start = bytesFromText(key)
    const range =
      key === '' ? { key: ALL, rangeEnd: ALL } : { key: start, rangeEnd: prefixEnd(start) }
    const request = RangeRequest.create({ ...range, limit: 1, keysOnly: true })
    const { kvs } = await client.call(METHODS.range, request, { timeoutMs: HINT_TIMEOUT_MS })
    const [first] = kvs
    if (first === undefined) return ''
    const words = shellCommand([
      ...(textFromBytes(first.key) === key ? [] : ['--prefix']),
      ...positional(key),
    ])
    return `The v3 API has matching data: ETCDCTL_API=3 etcdctl get ${words}\n`
  } catch {
    return ''
  } finally {
    await client?.close()
  }
}

/** Both the key and the end of the range of all keys. */
const ALL = new Uint8Array(1)
