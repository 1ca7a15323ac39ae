/** /v2/members and /v2/machines. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { compareGo, quoteGo, quoteGoList } from '../../base/format/go-json.js'
import { idToHex, type MemberId, memberId, parseHexId } from '../../base/ids.js'
import { exhaustive } from '../../base/invariant.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import { HttpCaller } from '../../net/http1/request/http-caller.js'
import { JSON_BYTES_MAX, readBody } from '../../net/http1/request/read-body.js'
import { NodeReply } from '../../net/http1/response/reply.js'
import {
  type HeaderList,
  JSON_TYPE,
  sendEmptyResponse,
  sendMessageResponse,
  sendMethodNotAllowed,
  sendResponse,
  sendTextResponse,
} from '../../net/http1/response/send.js'
import { sendNotAuthorized } from './auth-handler.js'
import type { Access } from './authorization.js'
import { parsePeerUrls } from './member-urls.js'
import type { V2MembershipOutcome, V2Source } from './source.js'

export const MEMBERS_PREFIX = '/v2/members'

const USE_V3 = 'While authentication of the v3 API is on, members are changed through that API'
const ALLOWED: readonly string[] = ['GET', 'POST', 'DELETE', 'PUT']

/** A member as clients of the v2 API see it; a learner looks like any other. */
function encodeV2Member(member: ClusterMember): string {
  const fields = [
    `"id":"${idToHex(member.id)}"`,
    `"name":${quoteGo(member.name)}`,
    `"peerURLs":${quoteGoList(member.peerUrls)}`,
    `"clientURLs":${quoteGoList(member.clientUrls)}`,
  ]
  return `{${fields.join(',')}}`
}

/** One request in flight. */
interface Exchange {
  readonly response: ServerResponse
  readonly headers: HeaderList
  readonly client: HttpCaller
}

export class MembersHandler {
  readonly #source: V2Source
  readonly #access: Access

  constructor(source: V2Source, access: Access) {
    this.#source = source
    this.#access = access
  }

  handle(
    request: IncomingMessage,
    response: ServerResponse,
    path: string,
    baseHeaders: HeaderList,
  ): void {
    const { method = '' } = request
    if (!ALLOWED.includes(method)) {
      sendMethodNotAllowed(response, baseHeaders, ALLOWED.join(','))
      return
    }
    // v2 users cannot authorize this: anyone may have created them before v3 authentication.
    if (method !== 'GET' && this.#source.isV3AuthEnabled()) {
      sendMessageResponse(response, 403, baseHeaders, USE_V3)
      return
    }
    const client = new HttpCaller(request.socket)
    if (method === 'GET' || !this.#access.isEnforced) {
      this.#serve(request, response, path, baseHeaders, client)
      return
    }
    void this.#access.mayAdminister(new NodeReply(response), path).then((verdict) => {
      if (verdict === 'allowed') this.#serve(request, response, path, baseHeaders, client)
      else sendNotAuthorized(response, baseHeaders, verdict)
    })
  }

  #serve(
    request: IncomingMessage,
    response: ServerResponse,
    path: string,
    baseHeaders: HeaderList,
    client: HttpCaller,
  ): void {
    const headers = [...baseHeaders, 'X-Etcd-Cluster-Id', this.#source.clusterIdText]
    const exchange = { response, headers, client }
    const rest = path.slice(MEMBERS_PREFIX.length).replace(/^\//, '')
    switch (request.method) {
      case 'POST':
        this.#withUrls(request, exchange, (urls) => this.#add(exchange, urls))
        return
      case 'DELETE':
        this.#withId(exchange, rest, (id) =>
          this.#source.removeMember(id, (outcome) => this.#changed(exchange, id, outcome), client),
        )
        return
      case 'PUT':
        this.#withId(exchange, rest, (id) =>
          this.#withUrls(request, exchange, (urls) =>
            this.#source.updateMember(
              id,
              urls,
              (outcome) => this.#changed(exchange, id, outcome),
              client,
            ),
          ),
        )
        return
      default:
        this.#get(exchange, rest)
    }
  }

  #get({ response, headers }: Exchange, rest: string): void {
    const json = [...headers, 'Content-Type', JSON_TYPE]
    if (rest === '') {
      const members = this.#source.members().map(encodeV2Member)
      sendResponse(response, 200, json, `{"members":[${members.join(',')}]}\n`)
      return
    }
    if (rest !== 'leader') {
      sendMessageResponse(response, 404, headers, 'Not found')
      return
    }
    const id = this.#source.leaderId()
    const leader = this.#source.members().find((member) => member.id === id)
    if (leader === undefined) sendMessageResponse(response, 503, headers, 'During election')
    else sendResponse(response, 200, json, `${encodeV2Member(leader)}\n`)
  }

  #withId(exchange: Exchange, text: string, next: (id: MemberId) => void): void {
    if (text === '') {
      sendTextResponse(exchange.response, 405, exchange.headers, 'Method Not Allowed')
      return
    }
    // With leading zeros, more than 16 digits may still be a 64-bit number.
    const id = parseHexId(text.replace(/^0+(?=[0-9a-fA-F])/, ''))
    if (id !== undefined) next(memberId(id))
    else sendMessageResponse(exchange.response, 404, exchange.headers, `No such member: ${text}`)
  }

  #withUrls(
    request: IncomingMessage,
    exchange: Exchange,
    next: (urls: readonly string[]) => void,
  ): void {
    const { response, headers } = exchange
    const sent = request.headers['content-type'] ?? ''
    const semicolon = sent.indexOf(';')
    const type = semicolon === -1 ? sent : sent.slice(0, semicolon).toLowerCase().trim()
    if (type !== JSON_TYPE) {
      sendMessageResponse(
        response,
        415,
        headers,
        `Bad Content-Type ${type}, accept application/json`,
      )
      return
    }
    readBody(request, JSON_BYTES_MAX, (body) => {
      if (body.kind === 'too-large') {
        sendMessageResponse(response, 400, headers, 'http: request body too large')
        return
      }
      const parsed = parsePeerUrls(body.bytes.toString('utf8'))
      if (parsed.kind === 'bad') sendMessageResponse(response, 400, headers, parsed.reason)
      else next(parsed.urls)
    })
  }

  #add(exchange: Exchange, urls: readonly string[]): void {
    const { response, headers } = exchange
    const member = this.#source.newMember(urls)
    const done = (outcome: V2MembershipOutcome): void => {
      if (outcome.kind !== 'changed') {
        this.#changed(exchange, member.id, outcome)
        return
      }
      const json = [...headers, 'Content-Type', JSON_TYPE]
      sendResponse(response, 201, json, `${encodeV2Member(member)}\n`)
    }
    this.#source.addMember(member, done, exchange.client)
  }

  #changed({ response, headers }: Exchange, id: MemberId, outcome: V2MembershipOutcome): void {
    switch (outcome.kind) {
      case 'changed':
        sendEmptyResponse(response, 204, headers)
        return
      case 'id-exists':
        sendMessageResponse(response, 409, headers, 'membership: ID exists')
        return
      case 'peer-url-exists':
        sendMessageResponse(response, 409, headers, 'membership: peerURL exists')
        return
      case 'not-found':
        sendMessageResponse(response, 404, headers, `No such member: ${idToHex(id)}`)
        return
      case 'removed':
        sendMessageResponse(response, 410, headers, `Member permanently removed: ${idToHex(id)}`)
        return
      case 'failed':
        sendMessageResponse(response, 500, headers, 'Internal Server Error')
        return
      default:
        exhaustive(outcome)
    }
  }
}

/** The body of /v2/machines: every client URL of the cluster. */
export const machinesText = (members: readonly ClusterMember[]): string =>
  members
    .flatMap(({ clientUrls }) => clientUrls)
    .sort(compareGo)
    .join(', ')
