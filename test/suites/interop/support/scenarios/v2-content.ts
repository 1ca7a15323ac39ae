import type { MemberProcess } from '../member-process.js'
import { until } from '../until.js'

export const ROOT_USER = 'root:rootpw'
const MANY = 60
/** A running member responds within this time. */
const ANSWER_MS = 10_000
/**
 * The history is sampled at this index interval, which is prime so that all kinds of event occur.
 */
const HISTORY_STEP = 7

type Form = Readonly<Record<string, string>>

interface Question {
  readonly method?: string
  /** Sent as a form. */
  readonly form?: Form
  /** Sent as JSON, in place of a form. */
  readonly json?: unknown
  /** `user:password`. */
  readonly as?: string
}

/** Status, index and body of one request to the v2 API. */
export interface V2Answer {
  readonly status: number
  readonly index: string | null
  readonly body: string
}

export async function askV2(
  { clientUrl }: Pick<MemberProcess, 'clientUrl'>,
  path: string,
  { method = 'GET', form, json, as }: Question = {},
): Promise<V2Answer> {
  const headers: Record<string, string> = {}
  if (json !== undefined) headers['content-type'] = 'application/json'
  if (as !== undefined) headers.authorization = `Basic ${Buffer.from(as).toString('base64')}`
  const body = json === undefined ? form && new URLSearchParams(form) : JSON.stringify(json)
  const response = await fetch(`${clientUrl}${path}`, {
    method,
    headers,
    signal: AbortSignal.timeout(ANSWER_MS),
    ...(body === undefined ? {} : { body }),
  })
  const text = await response.text()
  return { status: response.status, index: response.headers.get('x-etcd-index'), body: text }
}

/** Sets one key and fails when that does not work. */
export async function setV2(member: MemberProcess, key: string, form: Form): Promise<void> {
  const { status, body } = await askV2(member, `/v2/keys/${key}`, { method: 'PUT', form })
  if (status >= 300) throw new Error(`${key}: ${status} ${body}`)
}

/**
 * Nodes and events of every kind that the v2 API has; some of the requests fail on purpose. Resolves with the index of the
 * last event.
 */
export async function fillV2(member: MemberProcess): Promise<number> {
  const put = (key: string, form: Form) => askV2(member, `/v2/keys/${key}`, { method: 'PUT', form })
  const remove = (key: string) => askV2(member, `/v2/keys/${key}`, { method: 'DELETE' })
  for (let at = 0; at < MANY; at += 1) await setV2(member, `many/k${at}`, { value: `value ${at}` })
  await put('changed', { value: 'first' })
  await put('changed', { value: 'second', prevValue: 'first' })
  await put('changed', { value: 'third', prevExist: 'true' })
  await put('changed', { value: 'never', prevValue: 'wrong' })
  await put('dir/sub/deep', { value: '<&> "ünï" 😀\u2028' })
  await put('dir/_hidden', { value: 'h' })
  for (const value of ['one', 'two'])
    await askV2(member, '/v2/keys/queue', { method: 'POST', form: { value } })
  await put('for-an-hour', { value: 'long', ttl: '3600' })
  await put('dir-with-end', { dir: 'true', ttl: '7200' })
  await put('dir-with-end/child', { value: 'c' })
  await put('refreshed', { value: 'r', ttl: '100' })
  await put('refreshed', { refresh: 'true', ttl: '5000', prevExist: 'true' })
  await put('empty', { value: '' })
  await put('open/first', { value: 'x' })
  await put('empty-dir', { dir: 'true' })
  await put('gone', { value: 'x' })
  await remove('gone')
  await put('gone-dir/below', { value: 'x' })
  await remove('gone-dir?recursive=true')
  return Number((await remove('many/k1?prevValue=value%201')).index)
}

/**
 * Creates users, roles and a guest that may read everything and write below /open, and enables
 * auth.
 */
export async function enableV2Auth(member: MemberProcess): Promise<void> {
  const put = async (path: string, json: unknown, as?: string): Promise<void> => {
    const question = { method: 'PUT', json, ...(as === undefined ? {} : { as }) }
    const { status, body } = await askV2(member, `/v2/auth/${path}`, question)
    if (status >= 300) throw new Error(`${path}: ${status} ${body}`)
  }
  const kv = (read: readonly string[], write: readonly string[]) => ({ kv: { read, write } })
  await put('users/root', { user: 'root', password: 'rootpw' })
  await put('users/alice', { user: 'alice', password: 'alicepw' })
  await put('roles/reader', { role: 'reader', permissions: kv(['/dir/*'], []) })
  await put('roles/writer', { role: 'writer', permissions: kv(['/many/*'], ['/many/*']) })
  await put('users/alice', { user: 'alice', grant: ['reader', 'writer'] })
  await put('roles/guest', { role: 'guest', permissions: kv(['/*'], ['/open/*']) })
  await put('enable', {})
}

/** Responses by request. */
export type View = Readonly<Record<string, string>>

/** The response without volatile values: remaining TTLs, and the index in an error. */
async function seenOf(member: MemberProcess, path: string, question: Question): Promise<View> {
  const { status, body } = await askV2(member, path, question)
  const text = body.replace(/"ttl":-?\d+/g, '"ttl":0').replace(/"index":\d+/, '"index":0')
  const { as = 'nobody', method = 'GET' } = question
  return { [`${as} ${method} ${path}`]: `${status} ${text.trim()}` }
}

/**
 * The tree and its history up to `indexMax`, as a guest sees them. `indexMax` must be the index of
 * a key event, because a watch for a later one would block.
 */
export async function treeOf(member: MemberProcess, indexMax: number): Promise<View> {
  let view = await seenOf(member, '/v2/keys/?recursive=true&sorted=true', {})
  const look = async (path: string): Promise<void> => {
    view = { ...view, ...(await seenOf(member, `/v2/keys/${path}`, {})) }
  }
  for (const path of ['dir/_hidden', 'changed?quorum=true', 'gone', 'many/k1']) await look(path)
  for (let index = 1; index <= indexMax; index += HISTORY_STEP)
    await look(`?recursive=true&wait=true&waitIndex=${index}`)
  return view
}

/** The users and roles, and the permissions of some. */
export async function usersOf(member: MemberProcess): Promise<View> {
  let view: View = {}
  const look = async (path: string, question: Question): Promise<void> => {
    view = { ...view, ...(await seenOf(member, `/v2/${path}`, question)) }
  }
  for (const path of ['enable', 'users', 'users/alice', 'roles'])
    await look(`auth/${path}`, { as: ROOT_USER })
  const alice = { method: 'DELETE', as: 'alice:alicepw' }
  await look('keys/many/absent', alice)
  await look('keys/changed', alice)
  await look('keys/many/k2', { ...alice, as: 'alice:wrong' })
  await look('keys/many/k2', { method: 'DELETE' })
  return view
}

/** A member's current v2 index. */
export async function v2Index(member: MemberProcess): Promise<number> {
  return Number((await askV2(member, '/v2/keys/')).index)
}

/** Waits until a member reports this cluster version. */
export function ofClusterVersion(member: MemberProcess, version: string): Promise<boolean> {
  return until(`${member.name} is in a cluster of ${version}`, async () => {
    const response = await fetch(`${member.clientUrl}/version`)
    const { etcdcluster } = (await response.json()) as { etcdcluster: string }
    return etcdcluster === version
  })
}
