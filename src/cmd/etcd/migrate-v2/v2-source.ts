import { HIDDEN_PARAMETER } from '../../../base/v2/hidden-keys.js'
import { tlsDialer } from '../../../client/transport/tls.js'
import {
  ClusterClient,
  type V2HttpRequest,
  V2Rejection,
  type V2Reply,
  V2Unavailable,
} from '../../../client/v2/cluster-client.js'
import { defaultRoute } from '../../../client/v2/http-route.js'
import {
  KEY_NOT_FOUND,
  type KeyNode,
  keyPath,
  readKeys,
  waitRequest,
} from '../../../client/v2/keys.js'
import { sleep as pause } from '../../../platform/timers.js'
import type { Credentials } from './options.js'
import type { V2Users } from './users-script.js'

/** A tree as it was at one index of the source. */
export interface V2Snapshot {
  readonly root: KeyNode
  readonly index: number
  readonly clusterId: string
  /** When the response arrived, in Unix milliseconds by the local clock. */
  readonly readAtMs: number
  /** False if the tree may lack hidden keys, because the member did not list them. */
  readonly hasHiddenKeys: boolean
}

const READ_TIMEOUT_MS = 120_000
const ROUNDS_MAX = 20
const ROUND_PAUSE_MS = 500
const TEXT_MAX = 300
const UNAUTHORIZED = 401

/** Reads a v2 tree from any of the given members. */
export class V2Source {
  readonly #client: ClusterClient
  readonly #prefix: string

  /** `prefix` is a path of the v2 API, `/` for everything. */
  constructor(urls: readonly string[], prefix: string, { tls, user }: Credentials) {
    this.#prefix = prefix
    this.#client = new ClusterClient({
      endpoints: urls,
      totalTimeoutMs: READ_TIMEOUT_MS,
      credentials: user && { username: user.name, password: user.password },
      route: defaultRoute(tlsDialer(tls), process.env),
    })
  }

  /** Reads the whole tree through the leader, so that all acknowledged writes are in it. */
  async read(): Promise<V2Snapshot> {
    const query = { recursive: 'true', quorum: 'true' }
    const ask = { method: 'GET', path: keyPath(this.#prefix) } as const
    let reply = await this.#request({ ...ask, query: { ...query, [HIDDEN_PARAMETER]: 'true' } })
    // Only the root role may list hidden keys.
    if (reply.status === UNAUTHORIZED) reply = await this.#request({ ...ask, query })
    const readAtMs = Date.now()
    try {
      const found = readKeys({ ...reply, body: markLost(reply.body) })
      const { index, clusterId, hasHiddenKeys = false } = reply
      if (found !== undefined)
        return { root: found.node, index, clusterId, readAtMs, hasHiddenKeys }
    } catch (thrown) {
      if (thrown instanceof V2Rejection && thrown.code === KEY_NOT_FOUND)
        throw new Error(`the source has no ${this.#prefix}`)
    }
    throw refusalOf(reply)
  }

  /** All users and roles; none where authentication was never set up. */
  async readUsers(): Promise<V2Users> {
    let mayLackHidden = false
    const query = { [HIDDEN_PARAMETER]: 'true' }
    const list = async (name: 'roles' | 'users'): Promise<never[]> => {
      const reply = await this.#request({ method: 'GET', path: `/v2/auth/${name}`, query })
      if (reply.status !== 200) throw refusalOf(reply)
      mayLackHidden ||= reply.hasHiddenKeys !== true
      return (JSON.parse(reply.body) as Record<string, never[] | null>)[name] ?? []
    }
    return { roles: await list('roles'), users: await list('users'), mayLackHidden }
  }

  /**
   * Resolves when something under the prefix has or may have changed after `index`, and after
   * `withinMs` at the latest.
   */
  async changed(index: number, withinMs: number, signal: AbortSignal): Promise<void> {
    const untilMs = Date.now() + withinMs
    const wait = waitRequest({ path: keyPath(this.#prefix), index: index + 1, recursive: true })
    const ending = AbortSignal.any([signal, AbortSignal.timeout(withinMs)])
    // On any failure (member down, history cleared, timeout), the next read finds the changes.
    const reply = await this.#client.send({ ...wait, signal: ending }).catch(() => undefined)
    if (reply?.status !== 200) await pause(Math.min(ROUND_PAUSE_MS, untilMs - Date.now()), signal)
  }

  /** Retries a request for several seconds until a member responds. */
  async #request(ask: V2HttpRequest): Promise<V2Reply> {
    for (let round = 1; ; round += 1) {
      try {
        return await this.#client.send(ask)
      } catch (thrown) {
        const mayHelp = thrown instanceof V2Unavailable && thrown.why !== 'tls'
        if (!mayHelp || round === ROUNDS_MAX) throw thrown
      }
      await pause(ROUND_PAUSE_MS)
    }
  }
}

const refusalOf = ({ status, body }: V2Reply): Error =>
  new Error(
    `the source answered ${status}: ${body.slice(0, TEXT_MAX).trim()}` +
      (status === 401 ? '; pass the credentials with --from-user' : ''),
  )

/**
 * etcd writes this escape for each invalid UTF-8 byte, and a real U+FFFD unescaped. The escape is
 * turned into a lone surrogate here, so that the key can be reported.
 */
const LOST = '\\ufffd'
const markLost = (text: string): string =>
  text.includes(LOST)
    ? text.replace(/\\(?:ufffd|.)/g, (found) => (found === LOST ? '\\udc80' : found))
    : text
