/** Key requests and responses of the v2 API. */
import { cleanMuxPath } from '../../net/http1/request/go-path.js'
import { sleep } from '../../platform/timers.js'
import {
  type ClusterClient,
  type V2HttpRequest,
  V2Rejection,
  type V2Reply,
} from './cluster-client.js'

/** A node as the API encodes it in JSON. Empty, zero and false fields are omitted. */
export interface KeyNode {
  readonly key?: string
  readonly value?: string
  readonly dir?: boolean
  readonly nodes?: readonly KeyNode[]
  /** At most 2^53 - 1, like all indices. */
  readonly createdIndex?: number
  readonly modifiedIndex?: number
  readonly expiration?: string
  /** The remaining TTL in seconds, rounded up. */
  readonly ttl?: number
}

export interface KeyResponse {
  readonly action: string
  readonly node: KeyNode
  readonly prevNode: KeyNode | undefined
  /** The server's index at the time of the response; 0 if it is not sent. */
  readonly index: number
}

export const KEY_NOT_FOUND = 100
export const KEY_EXISTS = 105

/** Delay after a long poll that the server ended without an event. */
const EMPTY_WAIT_PAUSE_MS = 1000

/** The path of a key, cleaned as Go does. A trailing slash is kept. */
export const keyPath = (key: string): string =>
  cleanMuxPath(key === '' ? '/v2/keys' : `/v2/keys/${key}`)

type Json = Readonly<Record<string, unknown>>

const isObject = (json: unknown): json is Json =>
  typeof json === 'object' && json !== null && !Array.isArray(json)

const FIELDS: Readonly<Record<Exclude<keyof KeyNode, 'nodes'>, string>> = {
  key: 'string',
  value: 'string',
  dir: 'boolean',
  createdIndex: 'number',
  modifiedIndex: 'number',
  expiration: 'string',
  ttl: 'number',
}

/** Whether every field that is present has the right type. */
function isNode(json: unknown): json is KeyNode {
  if (!isObject(json)) return false
  const { nodes = [] } = json
  return (
    Object.entries(FIELDS).every(([name, type]) =>
      [type, 'undefined'].includes(typeof json[name]),
    ) &&
    Array.isArray(nodes) &&
    nodes.every(isNode)
  )
}

function notJson(body: string): V2Rejection {
  const why = 'The endpoint is probably not valid etcd cluster endpoint'
  return new V2Rejection(`client: response is invalid json. ${why}`, undefined, { cause: body })
}

function parse(body: string): Json {
  try {
    const json: unknown = JSON.parse(body)
    if (isObject(json)) return json
  } catch {
    // The server is not etcd.
  }
  throw notJson(body)
}

/** Parses a keys response. Undefined for an empty body. Throws a V2Rejection for an error. */
export function readKeys({ status, body, index }: V2Reply): KeyResponse | undefined {
  const isDone = status === 200 || status === 201
  if (isDone && body === '') return undefined
  const json = parse(body)
  if (!isDone) {
    const { errorCode = 0, message = '', cause = '', index: at = 0 } = json
    throw new V2Rejection(`${errorCode}: ${message} (${cause}) [${at}]`, Number(errorCode))
  }
  const node = json.node ?? {}
  const prevNode = json.prevNode ?? undefined
  if (!isNode(node) || (prevNode !== undefined && !isNode(prevNode))) throw notJson(body)
  return { action: String(json.action ?? ''), node, prevNode, index }
}

/** Sends one key request. Throws a V2Rejection for an error response. */
export async function requestKey(client: ClusterClient, ask: V2HttpRequest): Promise<KeyResponse> {
  const response = readKeys(await client.send(ask))
  if (response === undefined) throw new V2Rejection('client: response body is empty', 0)
  return response
}

export interface KeyWait {
  /**
   * The request path, including the prefix under which the server serves keys, usually `/v2/keys`.
   */
  readonly path: string
  /** The first index to wait for; 0 = the next event. */
  readonly index: number
  readonly recursive: boolean
}

/** The request that waits for one event. */
export function waitRequest({ path, index, recursive }: KeyWait): V2HttpRequest {
  const query = { wait: 'true', waitIndex: String(index), recursive: String(recursive) }
  return { method: 'GET', path, query, isWait: true }
}

/** The next event of a key. Polls again if the server ends a long poll without an event. */
export async function nextEvent(client: ClusterClient, wait: KeyWait): Promise<KeyResponse> {
  for (;;) {
    const event = readKeys(await client.send(waitRequest(wait)))
    if (event !== undefined) return event
    // Without an index, events during a delay would be missed.
    if (wait.index > 0) await sleep(EMPTY_WAIT_PAUSE_MS)
  }
}
