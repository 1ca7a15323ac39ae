/**
 * The part of the v2 store that holds users and roles: `/2/enabled`, `/2/users/NAME` and
 * `/2/roles/NAME`. Reads are local or quorum reads. Writes propose exactly the requests that etcd
 * does, so that a mixed cluster stays consistent.
 */
import type { WaitingCaller } from '../../base/caller-gone.js'
import { compareGo } from '../../base/format/go-json.js'
import { V2_CODES, type V2ErrorCode } from '../../base/v2/errors.js'
import { AUTH_NAMESPACE } from '../../base/v2/paths.js'
import type { V2Event } from '../../core/v2store/event.js'
import type { V2Result } from '../../core/v2store/operations.js'
import { type V2Operation, V2Request } from '../../wire/v2-request.js'
import { AuthFailure } from './auth-failure.js'
import type { V2Outcome, V2Source } from './source.js'

const ENABLED = `${AUTH_NAMESPACE}/enabled`
const USERS = `${AUTH_NAMESPACE}/users/`
const ROLES = `${AUTH_NAMESPACE}/roles/`

/** Whether `thrown` is the v2 store error with this code. */
export const isStoreError = (thrown: unknown, code: V2ErrorCode): boolean =>
  thrown instanceof AuthFailure &&
  thrown.problem.kind === 'store' &&
  thrown.problem.error.code === code

function eventOf(result: V2Result): V2Event {
  if (result.kind === 'event') return result.event
  throw new AuthFailure({ kind: 'store', error: result.error })
}

/** An empty name resolves to a directory. etcd drops the connection in that case. */
function nodeValue(event: V2Event): string {
  if (event.node.value !== undefined) return event.node.value
  throw AuthFailure.internal('expected a user or role, but found a directory')
}

export class AuthTree {
  readonly #source: V2Source
  #isPrepared = false

  constructor(source: V2Source) {
    this.#source = source
  }

  /** Whether authentication is enabled, by a local read. */
  isEnabled(): boolean {
    try {
      return this.#get(ENABLED).node.value?.trim() === 'true'
    } catch (thrown) {
      if (thrown instanceof AuthFailure) return false
      throw thrown
    }
  }

  async setEnabled(isEnabled: boolean, client?: WaitingCaller): Promise<void> {
    await this.#prepare()
    await this.#put(ENABLED, String(isEnabled), true, client)
  }

  /** The JSON of a user, by a local read. Fails with error 100 if there is no such user. */
  localUser(name: string): string {
    return nodeValue(this.#get(USERS + name))
  }

  localRole(name: string): string {
    return nodeValue(this.#get(ROLES + name))
  }

  /** Like `localUser`, by a quorum read. */
  async quorumUser(name: string): Promise<string> {
    return nodeValue(await this.#quorumGet(USERS + name))
  }

  async quorumRole(name: string): Promise<string> {
    return nodeValue(await this.#quorumGet(ROLES + name))
  }

  /** Sorted names, by a local read. Names that begin with `_` are hidden. */
  userNames(listsHidden: boolean): readonly string[] {
    return this.#names(USERS, listsHidden)
  }

  roleNames(listsHidden: boolean): readonly string[] {
    return this.#names(ROLES, listsHidden)
  }

  /**
   * Fails with error 105 if a new user already exists, and with 100 if an existing one is missing.
   */
  async putUser(
    name: string,
    json: string,
    mustExist: boolean,
    client?: WaitingCaller,
  ): Promise<void> {
    await this.#prepare()
    await this.#put(USERS + name, json, mustExist, client)
  }

  async putRole(
    name: string,
    json: string,
    mustExist: boolean,
    client?: WaitingCaller,
  ): Promise<void> {
    await this.#prepare()
    await this.#put(ROLES + name, json, mustExist, client)
  }

  async deleteUser(name: string, client?: WaitingCaller): Promise<void> {
    await this.#prepare()
    await this.#delete(USERS + name, client)
  }

  async deleteRole(name: string, client?: WaitingCaller): Promise<void> {
    await this.#prepare()
    await this.#delete(ROLES + name, client)
  }

  /** Creates the directories before the first change through this member. */
  async #prepare(): Promise<void> {
    if (this.#isPrepared) return
    const exists = (thrown: unknown): void => {
      if (!isStoreError(thrown, V2_CODES.keyExists)) throw thrown
    }
    for (const Path of [AUTH_NAMESPACE, USERS, ROLES]) {
      await this.#propose({ Method: 'PUT', Path, Dir: true, PrevExist: false }).catch(exists)
    }
    await this.#put(ENABLED, 'false', false).catch(exists)
    this.#isPrepared = true
  }

  #get(path: string, listsHidden = false): V2Event {
    const source = this.#source
    const options = { path, nowMs: source.nowMs(), listsHidden }
    return eventOf(source.store().get({ ...options, isRecursive: false, isSorted: false }))
  }

  async #quorumGet(path: string): Promise<V2Event> {
    const failure = await new Promise<string | undefined>((done) =>
      this.#source.linearize(done, path.length),
    )
    if (failure !== undefined) throw AuthFailure.internal(failure)
    return this.#get(path)
  }

  #names(directory: string, listsHidden: boolean): readonly string[] {
    try {
      const { nodes = [] } = this.#get(directory, listsHidden).node
      return nodes.map(({ key }) => key.slice(key.lastIndexOf('/') + 1)).sort(compareGo)
    } catch (thrown) {
      if (isStoreError(thrown, V2_CODES.keyNotFound)) return []
      throw thrown
    }
  }

  async #put(Path: string, Val: string, mustExist: boolean, client?: WaitingCaller): Promise<void> {
    await this.#propose({ Method: 'PUT', Path, Val, PrevExist: mustExist }, client)
  }

  async #delete(Path: string, client?: WaitingCaller): Promise<void> {
    await this.#propose({ Method: 'DELETE', Path, PrevExist: true }, client)
  }

  #propose(operation: Partial<V2Operation>, client?: WaitingCaller): Promise<V2Event> {
    return new Promise((resolve, reject) => {
      const done = (outcome: V2Outcome): void => {
        if (outcome.kind === 'failed') reject(AuthFailure.internal(outcome.reason))
        else if (outcome.result.kind === 'event') resolve(outcome.result.event)
        else if (outcome.result.kind === 'error') {
          reject(new AuthFailure({ kind: 'store', error: outcome.result.error }))
        } else reject(AuthFailure.internal('received response with no Event/Watcher'))
      }
      this.#source.propose(V2Request.create(operation), done, client)
    })
  }
}
