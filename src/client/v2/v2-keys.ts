/** Keys of the v2 API, and what servers answer about them. */
import { cleanMuxPath } from '../../net/http1/go-path.js'
import { sleep } from '../../platform/timers.js'
import { type ClusterClient, type V2Ask, V2Refusal, type V2Reply } from './cluster-client.js'

/** A key as the API has it in JSON: what is absent is '', 0, false or none. */
export interface KeyNode {
  readonly key?: string
  readonly value?: string
  readonly dir?: boolean
  readonly nodes?: readonly KeyNode[]
  /** At most 2^53 - 1, like all indices. */
  readonly createdIndex?: number
  readonly modifiedIndex?: number
  readonly expiration?: string
  /** Whole seconds that are left, rounded up. */
  readonly ttl?: number
}

export interface KeyResponse {
  readonly action: string
  readonly node: KeyNode
  readonly prevNode: KeyNode | undefined
  /** Of the server when it answered; 0 when it does not say. */
  readonly index: number
}

export const KEY_NOT_FOUND = 100
export const KEY_EXISTS = 105

/** After a wait that the server ended without an event, ms. */
const EMPTY_WAIT_PAUSE_MS = 1000

/** The path of a key, cleaned as Go does; a slash at its end stays. */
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

/** Whether every field that is there has its type. */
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

function notJson(body: string): V2Refusal {
  const why = 'The endpoint is probably not valid etcd cluster endpoint'
  return new V2Refusal(`client: response is invalid json. ${why}`, undefined, { cause: body })
}

function parse(body: string): Json {
  try {
    const json: unknown = JSON.parse(body)
    if (isObject(json)) return json
  } catch {
    // What answers is no etcd.
  }
  throw notJson(body)
}

/** What an answer about keys says; undefined = nothing. Throws a V2Refusal when it says no. */
export function readKeys({ status, body, index }: V2Reply): KeyResponse | undefined {
  const isDone = status === 200 || status === 201
  if (isDone && body === '') return undefined
  const json = parse(body)
  if (!isDone) {
    const { errorCode = 0, message = '', cause = '', index: at = 0 } = json
    throw new V2Refusal(`${errorCode}: ${message} (${cause}) [${at}]`, Number(errorCode))
  }
  const node = json.node ?? {}
  const prevNode = json.prevNode ?? undefined
  if (!isNode(node) || (prevNode !== undefined && !isNode(prevNode))) throw notJson(body)
  return { action: String(json.action ?? ''), node, prevNode, index }
}

/** One request about a key. Throws a V2Refusal for an answer that says no. */
export async function askKey(client: ClusterClient, ask: V2Ask): Promise<KeyResponse> {
  const response = readKeys(await client.ask(ask))
  if (response === undefined) throw new V2Refusal('client: response body is empty', 0)
  return response
}

export interface KeyWait {
  /** As in the request: behind `/v2/keys`, where the server has its keys there. */
  readonly path: string
  /** The first that counts; 0 = the next one. */
  readonly index: number
  readonly recursive: boolean
}

/** The request that waits for one event. */
export function waitRequest({ path, index, recursive }: KeyWait): V2Ask {
  const query = { wait: 'true', waitIndex: String(index), recursive: String(recursive) }
  return { method: 'GET', path, query, isWait: true }
}

/** The next event of a key; asks again when the server ends a wait without one. */
export async function nextEvent(client: ClusterClient, wait: KeyWait): Promise<KeyResponse> {
  for (;;) {
    const event = readKeys(await client.ask(waitRequest(wait)))
    if (event !== undefined) return event
    // Without an index the events of a pause would be missed.
    if (wait.index > 0) await sleep(EMPTY_WAIT_PAUSE_MS)
  }
}
