/** Sends a request about clients to each member, for `clients`, `doctor` and `top`. */
import { idToHex, type MemberId } from '../../../../base/ids.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import type { CalledMethod } from '../../../../net/grpc/memory-channel.js'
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
const IS_PROXY = 'it is a gRPC proxy; pass the URL of a member to --endpoints'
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

export interface ClientLists<Response = ClientsResponse> {
  readonly lists: readonly (Response & { readonly name: string })[]
  readonly unlisted: readonly UnlistedMember[]
}

interface MemberCall<Request, Response> {
  readonly method: CalledMethod<NoInfer<Request> & { memberId: MemberId }, Response>
  readonly request: Request
  /** The failure of a member that lacks the method. */
  readonly unsupported: string
}
type WithOutcome = Pick<ClientsResponse, 'outcome'>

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
  list(members: readonly Member[]): Promise<ClientLists> {
    const request = { limit: this.#options.limit }
    return this.ask(members, { method: CLIENTS, request, unsupported: RUNS_ETCD })
  }

  /** Like `list`, for another method that takes a member id. */
  async ask<Request, Response extends WithOutcome>(
    members: readonly Member[],
    call: MemberCall<Request, Response>,
  ): Promise<ClientLists<Response>> {
    const results = await Promise.all(
      members.map(async (member) => ({
        name: member.name || idToHex(member.ID),
        result: await this.#askOne(member, call),
      })),
    )
    results.sort((one, other) => (one.name < other.name ? -1 : 1))
    return {
      lists: results.flatMap(({ name, result }) =>
        typeof result === 'string' ? [] : [{ ...result, name }],
      ),
      unlisted: results.flatMap(({ name, result }) =>
        typeof result === 'string' ? [{ name, failure: result }] : [],
      ),
    }
  }

  async #askOne<Request, Response extends WithOutcome>(
    { ID, clientURLs }: Member,
    { method, unsupported, ...call }: MemberCall<Request, Response>,
  ): Promise<Response | string> {
    // A proxy lists itself, without an id, instead of the members.
    if (ID === 0n) return IS_PROXY
    const { timeoutMs } = this.#options
    const request = { ...call.request, memberId: ID }
    const relayed = await this.#client.call(method, request, { timeoutMs }).catch((error) => {
      if (!ENDPOINT_FAILURES.includes(ClientError.from(error).status)) throw error
      return undefined
    })
    if (relayed?.outcome === 'ANSWERED') return relayed
    let failure = 'it has not started yet'
    for (const url of clientURLs) {
      try {
        const response = await (await this.#callerAt(url))(method, request, timeoutMs)
        if (response.outcome === 'ANSWERED') return response
        failure = `another member responds at ${url}`
      } catch (error) {
        if (ClientError.from(error).status === STATUS.UNIMPLEMENTED) return unsupported
        failure = `no response from ${url} (${reasonOf(error)})`
      }
    }
    if (relayed?.outcome === 'NOT_OFFERED') return unsupported
    if (relayed?.outcome !== 'NOT_SHARED') return failure
    return `${failure}, and other members relay the request only if the peers use mTLS`
  }

  #callerAt(url: string): ReturnType<typeof callerOf> {
    const caller = this.#callers.get(url) ?? callerOf(this.#session, url, { isQuiet: true })
    this.#callers.set(url, caller)
    return caller
  }
}

/** Runs `ask` for all members of the session's cluster. Rejects with the command's failure. */
export async function askCluster<Result>(
  session: Session,
  ask: (lister: ClientLister, members: readonly Member[]) => Promise<Result>,
): Promise<Result> {
  const client = session.connectTo(await session.settings(), { isQuiet: true })
  const timeoutMs = session.flags.number('command-timeout')
  // A serializable member list needs no quorum.
  return client
    .call(METHODS.memberList, { linearizable: false }, { timeoutMs })
    .then(({ members }) => ask(new ClientLister(session, client, { limit: 0, timeoutMs }), members))
    .catch((error: unknown) => {
      throw session.failureOf(error)
    })
}
