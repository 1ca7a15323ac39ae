/** Changes members, leases, users and roles, and finds out what happened after a lost response. */
import { readAuthStatus, readUser } from './auth-reader.js'
import { isCompacted, KeyReader } from './key-reader.js'
import { readLease } from './lease-reader.js'
import { type Calls, isLost, RepeatingCalls, UnknownOutcome } from './lost-response.js'
import type { MemberClient } from './member-client.js'
import type { MemberListResponse, Permission, StatusResponse } from './messages.js'

type Body = Readonly<Record<string, unknown>>

/** Reads whether a change is in effect. An object as the result stands in for the lost response. */
type Check = (body: Body, calls: MemberClient) => Promise<boolean | object>

const not =
  (check: Check): Check =>
  async (body, calls) =>
    (await check(body, calls)) === false
/** For a change that does no harm and gets no error when it is repeated. */
const repeatIt: Check = async () => false

const hasUser: Check = async ({ name }, calls) =>
  (await calls.call<{ users?: unknown[] }>('auth/user/list')).users?.includes(name) === true
const hasRole: Check = async ({ name, role = name }, calls) =>
  (await calls.call<{ roles?: unknown[] }>('auth/role/list')).roles?.includes(role) === true
const hasLease: Check = async ({ ID }, calls) =>
  (await readLease(calls, { ID: String(ID) })) !== undefined
const isAuthEnabled: Check = async (_, calls) => (await readAuthStatus(calls)).enabled === true
const membersOf = async (calls: Calls) =>
  (await calls.call<MemberListResponse>('cluster/member/list', { linearizable: true })).members ??
  []

/** Each call that changes anything but keys, by its path. */
export const CHANGES = {
  'auth/enable': isAuthEnabled,
  'auth/disable': not(isAuthEnabled),
  'auth/user/add': hasUser,
  'auth/user/delete': not(hasUser),
  // A user's own change ends the token with which it would be repeated.
  'auth/user/changepw': async ({ name, password }, calls) =>
    name === calls.user &&
    calls.authenticate(String(name), String(password)).then(
      () => true,
      (error: unknown) => isLost(error) && Promise.reject(error),
    ),
  'auth/user/grant': repeatIt,
  'auth/user/revoke': async ({ name, role }, calls) =>
    !(await readUser(calls, String(name))).roles.includes(String(role)),
  'auth/role/add': hasRole,
  'auth/role/delete': not(hasRole),
  'auth/role/grant': repeatIt,
  'auth/role/revoke': async ({ role, key, range_end = '' }, calls) => {
    const { perm = [] } = await calls.call<{ perm?: Permission[] }>('auth/role/get', { role })
    return !perm.some((one) => one.key === key && (one.range_end ?? '') === range_end)
  },
  // The caller chooses the ID, so a repetition cannot grant a second lease.
  'lease/grant': hasLease,
  'lease/revoke': not(hasLease),
  'cluster/member/add': async ({ peerURLs }, calls) => {
    const members = await membersOf(calls)
    const member = members.find((one) =>
      one.peerURLs?.some((url) => [peerURLs].flat().includes(url)),
    )
    return member !== undefined && { member, members }
  },
  'cluster/member/promote': async ({ ID }, calls) =>
    (await membersOf(calls)).some((one) => one.ID === ID && one.isLearner !== true),
  'cluster/member/remove': async ({ ID }, calls) =>
    !(await membersOf(calls)).some((one) => one.ID === ID),
  'kv/compaction': ({ revision }, calls) =>
    new KeyReader({ calls }).get('\0', String(Number(revision) - 1)).then(
      () => false,
      (error: unknown) => (isLost(error) ? Promise.reject(error) : isCompacted(error)),
    ),
  'maintenance/alarm': repeatIt,
  'maintenance/defragment': repeatIt,
  'maintenance/transfer-leadership': async ({ targetID }, calls) =>
    (await calls.call<StatusResponse>('maintenance/status')).leader === targetID,
} satisfies Record<string, Check>

/**
 * The calls of one dialog. A read is simply repeated after a lost response. A change is repeated
 * only if it is not in effect, also when the user tries again after `UnknownOutcome`.
 */
export class ChangeCalls implements Calls {
  readonly #client: MemberClient
  readonly #calls: RepeatingCalls
  /** The requests of which an attempt has got no response. */
  readonly #inDoubt = new Set<string>()

  constructor(client: MemberClient) {
    this.#client = client
    this.#calls = new RepeatingCalls(client)
  }

  readonly call: Calls['call'] = <Result>(path: string, body: Body = {}, signal?: AbortSignal) => {
    const check = (CHANGES as Readonly<Record<string, Check>>)[path]
    if (check === undefined) return this.#calls.call<Result>(path, body, signal)
    return this.#change(path, body, () => check(body, this.#client)) as Promise<Result>
  }

  async #change(path: string, body: Body, check: () => ReturnType<Check>): Promise<unknown> {
    const id = JSON.stringify([path, body])
    // What existed before the first attempt is not its work, so the member's rejection must stand.
    const hasExisted =
      path.endsWith('/add') && !this.#inDoubt.has(id) && (await this.#calls.repeat(check)) !== false
    const findEarlier = async (): ReturnType<Check> => this.#inDoubt.has(id) && check()
    const send = (once: Calls): Promise<unknown> =>
      once.call(path, body).catch(async (error: unknown) => {
        if (isLost(error) && !hasExisted) this.#inDoubt.add(id)
        // An earlier attempt may have been in flight during the last check.
        return (!isLost(error) && (await findEarlier())) || Promise.reject(error)
      })
    try {
      const response = await this.#calls.repeat(async (once) => (await findEarlier()) || send(once))
      this.#inDoubt.delete(id)
      return response
    } catch (error) {
      throw isLost(error) && this.#inDoubt.has(id) ? new UnknownOutcome(error) : error
    }
  }
}
