/** Fetches the client list of each member, for `clients` and `top`. */
import { idToHex } from '../../../../base/ids.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { STATUS } from '../../../../net/grpc/status.js'
import { ClientsRequest, ClientsResponse } from '../../../../wire/overviewpb.js'
import type { Member } from '../../../../wire/rpc.js'
import { callerOf, reasonOf } from '../../session/each-endpoint.js'
import type { Session } from '../../session/session.js'

const CLIENTS = {
  path: '/overviewpb.Overview/Clients',
  request: ClientsRequest,
  response: ClientsResponse,
}
const RUNS_ETCD = 'it runs etcd, which does not list clients'
/** With these, another endpoint may do better. Any other failure is about the caller. */
const ENDPOINT_FAILURES: readonly number[] = [
  STATUS.UNIMPLEMENTED,
  STATUS.UNAVAILABLE,
  STATUS.DEADLINE_EXCEEDED,
  STATUS.NOT_FOUND,
]

/** The clients of one member. */
export interface ClientList extends ClientsResponse {
  readonly name: string
}

/** A member whose clients are not known. */
export interface UnlistedMember {
  readonly name: string
  /** Why, as a clause. */
  readonly failure: string
}

export interface ClientLists {
  readonly lists: readonly ClientList[]
  readonly unlisted: readonly UnlistedMember[]
}

interface ListOptions {
  /** Most clients of each member; 0 = the maximum. */
  readonly limit: number
  /** For each of the two attempts. */
  readonly timeoutMs: number
}

/**
 * Asks the given endpoints first, which relay the request over the peer port. A member that shares
 * no list with its peers is then asked at its own client URLs.
 */
export class ClientLister {
  readonly #session: Session
  readonly #client: EtcdClient
  readonly #options: ListOptions
  readonly #callers = new Map<string, ReturnType<typeof callerOf>>()

  constructor(session: Session, client: EtcdClient, options: ListOptions) {
    this.#session = session
    this.#client = client
    this.#options = options
  }

  /** Rejects with a ClientError if the caller is not allowed to list clients. */
  async list(members: readonly Member[]): Promise<ClientLists> {
    const results = await Promise.all(
      members.map(async (member): Promise<ClientList | UnlistedMember> => {
        const name = member.name || idToHex(member.ID)
        const result = await this.#listOf(member)
        return typeof result === 'string' ? { name, failure: result } : { ...result, name }
      }),
    )
    results.sort((one, other) => (one.name < other.name ? -1 : 1))
    return {
      lists: results.filter((result) => 'clients' in result),
      unlisted: results.filter((result) => 'failure' in result),
    }
  }

  async #listOf({ ID, clientURLs }: Member): Promise<ClientsResponse | string> {
    const { limit, timeoutMs } = this.#options
    const request = { memberId: ID, limit }
    const relayed = await this.#client.call(CLIENTS, request, { timeoutMs }).catch((error) => {
      if (!ENDPOINT_FAILURES.includes(ClientError.from(error).status)) throw error
      return undefined
    })
    if (relayed?.outcome === 'ANSWERED') return relayed
    let failure = 'it has not started yet'
    for (const url of clientURLs) {
      try {
        const response = await (await this.#callerAt(url))(CLIENTS, request, timeoutMs)
        if (response.outcome === 'ANSWERED') return response
        failure = `another member responds at ${url}`
      } catch (error) {
        if (ClientError.from(error).status === STATUS.UNIMPLEMENTED) return RUNS_ETCD
        failure = `no response from ${url} (${reasonOf(error)})`
      }
    }
    if (relayed?.outcome === 'NOT_OFFERED') return RUNS_ETCD
    if (relayed?.outcome !== 'NOT_SHARED') return failure
    return `${failure}, and other members relay the list only if the peers use mTLS`
  }

  #callerAt(url: string): ReturnType<typeof callerOf> {
    const caller = this.#callers.get(url) ?? callerOf(this.#session, url, { isQuiet: true })
    this.#callers.set(url, caller)
    return caller
  }
}
