/** Members, users and roles of the v2 API. A rejected request throws a V2Rejection. */
import { type ClusterClient, type V2HttpRequest, V2Rejection } from './cluster-client.js'

export interface V2Member {
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
}

/** Key paths. A trailing `*` matches any suffix. */
type Paths = readonly string[] | null

export interface V2Permissions {
  readonly kv: { readonly read?: Paths; readonly write?: Paths }
}

export interface V2Role {
  readonly role: string
  readonly permissions: V2Permissions
}

export interface V2User {
  readonly user: string
  /** Role names, or complete roles in a list of users. */
  readonly roles?: readonly (string | Pick<V2Role, 'role'>)[] | null
}

export const roleNamesOf = ({ roles }: V2User): readonly string[] =>
  (roles ?? []).map((role) => (typeof role === 'string' ? role : role.role))

interface Expected {
  /** The request body, which is sent as JSON. */
  readonly change?: object
  /** The statuses of a successful response. */
  readonly done?: readonly number[]
  /** The statuses of a rejection that has a message. Default: all others. */
  readonly refused?: readonly number[]
}

/** Sends one request, and returns the response body. */
async function send(
  client: ClusterClient,
  method: V2HttpRequest['method'],
  path: string,
  { change, done = [200, 201], refused }: Expected = {},
): Promise<string> {
  const content = change && { body: JSON.stringify(change) }
  const { status, body } = await client.send({ method, path, ...content })
  if (done.includes(status)) return body
  if (refused?.includes(status) === false) throw new Error(`unexpected status code ${status}`)
  throw new V2Rejection((JSON.parse(body) as { readonly message?: string }).message ?? '')
}

const memberIn = (json: Partial<V2Member> | null): V2Member => ({
  id: json?.id ?? '',
  name: json?.name ?? '',
  peerURLs: json?.peerURLs ?? [],
  clientURLs: json?.clientURLs ?? [],
})

const MEMBERS = '/v2/members'
const FOUND = { done: [200], refused: [] }

export async function listMembers(client: ClusterClient): Promise<readonly V2Member[]> {
  const { members } = JSON.parse(await send(client, 'GET', MEMBERS, FOUND)) as {
    readonly members?: readonly Partial<V2Member>[]
  }
  return (members ?? []).map(memberIn)
}

export const leader = async (client: ClusterClient): Promise<V2Member> =>
  memberIn(JSON.parse(await send(client, 'GET', `${MEMBERS}/leader`, FOUND)))

export async function addMember(client: ClusterClient, peerURL: string): Promise<V2Member> {
  const expected = { change: { peerURLs: [peerURL] }, done: [201], refused: [409] }
  return memberIn(JSON.parse(await send(client, 'POST', MEMBERS, expected)))
}

export async function updateMember(
  client: ClusterClient,
  id: string,
  peerURLs: readonly string[],
): Promise<void> {
  const expected = { change: { peerURLs }, done: [204], refused: [404, 409] }
  await send(client, 'PUT', `${MEMBERS}/${id}`, expected)
}

export async function removeMember(client: ClusterClient, id: string): Promise<void> {
  await send(client, 'DELETE', `${MEMBERS}/${id}`, { done: [204, 410], refused: [] })
}

const AUTH = '/v2/auth'
type Kind = 'users' | 'roles'

export async function setAuth(client: ClusterClient, isOn: boolean): Promise<void> {
  await send(client, isOn ? 'PUT' : 'DELETE', `${AUTH}/enable`)
}

export async function listNames(client: ClusterClient, kind: Kind): Promise<readonly string[]> {
  const json = JSON.parse(await send(client, 'GET', `${AUTH}/${kind}`)) as Readonly<
    Record<string, readonly Readonly<Record<string, string>>[] | null>
  >
  const field = kind === 'users' ? 'user' : 'role'
  return (json[kind] ?? []).map((entry) => entry[field] ?? '')
}

export const getUser = async (client: ClusterClient, name: string): Promise<V2User> =>
  JSON.parse(await send(client, 'GET', `${AUTH}/users/${name}`))

export const getRole = async (client: ClusterClient, name: string): Promise<V2Role> =>
  JSON.parse(await send(client, 'GET', `${AUTH}/roles/${name}`))

export async function removeNamed(client: ClusterClient, kind: Kind, name: string): Promise<void> {
  await send(client, 'DELETE', `${AUTH}/${kind}/${name}`)
}

/** What is granted to a user or role, and what is revoked. */
interface Change<Given> {
  readonly grant?: Given
  readonly revoke?: Given
}

/** Adds a user, or changes its password or roles. */
export async function putUser(
  client: ClusterClient,
  change: Change<readonly string[]> & { readonly user: string; readonly password?: string },
): Promise<void> {
  const { user, password = '', ...roles } = change
  const secret = password === '' ? {} : { password }
  const json = { user, ...secret, roles: null, ...roles }
  await send(client, 'PUT', `${AUTH}/users/${user}`, { change: json })
}

/** Adds a role or changes its permissions. Returns the resulting role. */
export async function putRole(
  client: ClusterClient,
  { role, ...change }: Change<V2Permissions> & { readonly role: string },
): Promise<V2Role> {
  const permissions = { kv: { read: null, write: null } }
  const json = { role, permissions, ...change }
  return JSON.parse(await send(client, 'PUT', `${AUTH}/roles/${role}`, { change: json }))
}
