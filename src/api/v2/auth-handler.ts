/** /v2/auth: users, roles, and enabling authentication. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { failureText } from '../../base/failure-text.js'
import { quoteGo } from '../../base/format/go-json.js'
import { exhaustive } from '../../base/invariant.js'
import { createV2AuthError, type V2AuthErrorCode, v2AuthErrors } from '../../base/v2/auth-errors.js'
import { HIDDEN_HEADER, HIDDEN_PARAMETER } from '../../base/v2/hidden-keys.js'
import { parseRoleRequest, parseUserRequest } from '../../core/auth/v2-json.js'
import { encodeRole, isEmptyPermissions, type V2Role } from '../../core/auth/v2-role.js'
import { encodeUser, type V2User } from '../../core/auth/v2-user.js'
import { addGoQuery, Form } from '../../net/http1/request/go-form.js'
import type { Target } from '../../net/http1/request/go-path.js'
import { HttpCaller } from '../../net/http1/request/http-caller.js'
import { FORM_BYTES_MAX, readBody } from '../../net/http1/request/read-body.js'
import { NodeReply } from '../../net/http1/response/reply.js'
import {
  type HeaderList,
  JSON_TYPE,
  sendMessageResponse,
  sendMethodNotAllowed,
  sendResponse,
  sendTextResponse,
} from '../../net/http1/response/send.js'
import type { Log } from '../../ports/log.js'
import { AuthFailure } from './auth-failure.js'
import type { AuthStore } from './auth-store.js'
import type { Access, Verdict } from './authorization.js'
import { sendV2Error } from './key-response.js'
import type { V2Source } from './source.js'

export const AUTH_PREFIX = '/v2/auth'

/** One request in flight. */
interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly target: Target
  readonly baseHeaders: HeaderList
  /** Headers of the response once the caller is authorized. */
  readonly headers: HeaderList
  readonly client: HttpCaller
}

/** A response; `json` is empty if it has no body. */
interface JsonResponse {
  readonly status: number
  readonly json: string
}

const EMPTY: JsonResponse = { status: 200, json: '' }
const jsonResponse = (json: string, status = 200): JsonResponse => ({ status, json: `${json}\n` })

function sendAuthError(response: ServerResponse, headers: HeaderList, code: V2AuthErrorCode): void {
  const { httpStatus, message } = createV2AuthError(code)
  sendMessageResponse(response, httpStatus, headers, message)
}

/** Responds that the caller lacks the permission, or that this cannot be checked now. */
export function sendNotAuthorized(
  response: ServerResponse,
  baseHeaders: HeaderList,
  verdict: Exclude<Verdict, 'allowed'>,
  message: string = v2AuthErrors.INSUFFICIENT_CREDENTIALS.message,
): void {
  if (verdict === 'denied') sendMessageResponse(response, 401, baseHeaders, message)
  else sendAuthError(response, baseHeaders, 'INTERNAL')
}

export class AuthHandler {
  readonly #source: V2Source
  readonly #store: AuthStore
  readonly #access: Access
  readonly #log: Log

  constructor(options: {
    readonly source: V2Source
    readonly store: AuthStore
    readonly access: Access
    readonly log: Log
  }) {
    this.#source = options.source
    this.#store = options.store
    this.#access = options.access
    this.#log = options.log
  }

  /** Serves a request for a path below `/v2/auth`. */
  handle(
    request: IncomingMessage,
    response: ServerResponse,
    target: Target,
    baseHeaders: HeaderList,
  ): void {
    const [, kind, name, ...more] = target.path
      .replace(/\/$/, '')
      .slice(AUTH_PREFIX.length)
      .split('/')
    const isEnable = kind === 'enable' && target.path === `${AUTH_PREFIX}/enable`
    if (!isEnable && kind !== 'users' && kind !== 'roles') {
      sendTextResponse(response, 404, baseHeaders, '404 page not found')
      return
    }
    if (!this.#source.isVersionDecided()) {
      sendAuthError(response, baseHeaders, 'NOT_CAPABLE')
      return
    }
    if (more.length > 0) {
      sendAuthError(response, baseHeaders, 'INVALID_PATH')
      return
    }
    const headers = [...baseHeaders, 'X-Etcd-Cluster-Id', this.#source.clusterIdText]
    const client = new HttpCaller(request.socket)
    const exchange = { request, response, target, baseHeaders, headers, client }
    if (isEnable) this.#serve(exchange, 'GET,PUT,DELETE', () => this.#enable(exchange))
    else if (name === undefined) {
      const listsHidden = new URLSearchParams(target.query).get(HIDDEN_PARAMETER) === 'true'
      const confirmed = listsHidden ? [...headers, HIDDEN_HEADER, 'true'] : headers
      this.#serve({ ...exchange, headers: confirmed }, 'GET', () =>
        kind === 'users' ? this.#users(target, listsHidden) : this.#roles(target, listsHidden),
      )
    } else if (kind === 'users') {
      this.#serve(exchange, 'GET,PUT,DELETE', () => this.#user(exchange, name))
    } else this.#serve(exchange, 'GET,PUT,DELETE', () => this.#role(exchange, name))
  }

  /** Checks the method, authorizes the caller, and responds with the result of `work`. */
  #serve(
    exchange: Exchange,
    allowed: string,
    work: () => Promise<JsonResponse> | JsonResponse,
  ): void {
    const { request, response, target, baseHeaders, headers } = exchange
    if (!allowed.split(',').includes(request.method ?? '')) {
      sendMethodNotAllowed(response, baseHeaders, allowed)
      return
    }
    const isOpen = target.path === `${AUTH_PREFIX}/enable` && request.method === 'GET'
    const serve = async (): Promise<void> => {
      const requester = new NodeReply(response)
      const verdict = isOpen ? 'allowed' : await this.#access.mayAdminister(requester, target.path)
      if (verdict !== 'allowed') {
        sendNotAuthorized(response, baseHeaders, verdict)
        return
      }
      try {
        const { status, json } = await work()
        sendResponse(response, status, [...headers, 'Content-Type', JSON_TYPE], json)
      } catch (thrown) {
        if (!(thrown instanceof AuthFailure)) throw thrown
        this.#fail(exchange, thrown)
      }
    }
    serve().catch((error: unknown) => {
      this.#log.error('failed to respond to a request', { error: failureText(error) })
      response.destroy()
    })
  }

  #fail({ response, headers }: Exchange, { problem }: AuthFailure): void {
    switch (problem.kind) {
      case 'refused':
        sendMessageResponse(response, problem.refusal.httpStatus, headers, problem.refusal.message)
        return
      case 'store':
        sendV2Error(new NodeReply(response), headers, problem.error)
        return
      case 'internal':
        this.#log.warn('unexpected v2 response error', {
          'internal-server-error': problem.reason,
        })
        sendAuthError(response, headers, 'INTERNAL')
        return
      default:
        exhaustive(problem)
    }
  }

  async #enable({ request: { method }, client }: Exchange): Promise<JsonResponse> {
    if (method === 'GET') return jsonResponse(`{"enabled":${this.#store.isEnabled}}`)
    await (method === 'PUT' ? this.#store.enable(client) : this.#store.disable(client))
    return EMPTY
  }

  #users(target: Target, listsHidden: boolean): JsonResponse {
    const users = this.#store.users(listsHidden)
    checkQuery(target)
    const shown = users.map((user) =>
      encodeShownUser(
        user,
        (user.roles ?? []).flatMap((name) => this.#maybeRole(name)),
      ),
    )
    return jsonResponse(`{"users":${users.length === 0 ? 'null' : `[${shown.join(',')}]`}}`)
  }

  /** The user list omits roles that no longer exist. */
  #maybeRole(name: string): readonly V2Role[] {
    try {
      return [this.#store.role(name)]
    } catch (thrown) {
      if (thrown instanceof AuthFailure) return []
      throw thrown
    }
  }

  #roles(target: Target, listsHidden: boolean): JsonResponse {
    const roles = this.#store.roles(listsHidden)
    checkQuery(target)
    return jsonResponse(`{"roles":[${roles.map(encodeRole).join(',')}]}`)
  }

  async #user(exchange: Exchange, name: string): Promise<JsonResponse> {
    const { request, target, client } = exchange
    if (request.method === 'PUT') return this.#putUser(exchange, name)
    if (request.method === 'DELETE') {
      await this.#store.deleteUser(name, client)
      return EMPTY
    }
    const user = this.#store.user(name)
    checkQuery(target)
    const roles = (user.roles ?? []).map((role) => this.#store.role(role))
    return jsonResponse(encodeShownUser(user, roles))
  }

  async #putUser({ request, client }: Exchange, name: string): Promise<JsonResponse> {
    const requested = parseUserRequest(await readJson(request))
    if (requested === undefined) throw AuthFailure.refused('INVALID_JSON')
    if (requested.user !== name) throw AuthFailure.refused('USER_NAME_MISMATCH')
    const isUpdate = (requested.grant?.length ?? 0) + (requested.revoke?.length ?? 0) > 0
    const hasRoles = (requested.roles?.length ?? 0) > 0
    if (isUpdate) {
      if (hasRoles) throw AuthFailure.refused('USER_AMBIGUOUS')
      return jsonResponse(encodePublicUser(await this.#store.updateUser(requested, client)))
    }
    if (hasRoles)
      return jsonResponse(encodePublicUser(await this.#store.createUser(requested, client)))
    const { user, isNew } = await this.#store.createOrUpdateUser(requested, client)
    return jsonResponse(encodePublicUser(user), isNew ? 201 : 200)
  }

  async #role(exchange: Exchange, name: string): Promise<JsonResponse> {
    const { request, client } = exchange
    if (request.method === 'PUT') return this.#putRole(exchange, name)
    if (request.method === 'GET') return jsonResponse(encodeRole(this.#store.role(name)))
    await this.#store.deleteRole(name, client)
    return EMPTY
  }

  async #putRole({ request, client }: Exchange, name: string): Promise<JsonResponse> {
    const requested = parseRoleRequest(await readJson(request))
    if (requested === undefined) throw AuthFailure.refused('INVALID_JSON')
    if (requested.role !== name) throw AuthFailure.refused('ROLE_NAME_MISMATCH')
    if (isEmptyPermissions(requested.grant) && isEmptyPermissions(requested.revoke)) {
      await this.#store.createRole(requested, client)
      return jsonResponse(encodeRole(requested), 201)
    }
    if (!isEmptyPermissions(requested.permissions)) throw AuthFailure.refused('ROLE_AMBIGUOUS')
    return jsonResponse(encodeRole(await this.#store.updateRole(requested, client)))
  }
}

/** A user as clients see it: with expanded roles and without the password. */
function encodeShownUser({ user }: V2User, roles: readonly V2Role[]): string {
  const shown = roles.length === 0 ? '' : `,"roles":[${roles.map(encodeRole).join(',')}]`
  return `{"user":${quoteGo(user)}${shown}}`
}

const encodePublicUser = (user: V2User): string => encodeUser({ ...user, password: '' })

/** As in etcd, a query must be well formed even where it is ignored. */
function checkQuery({ query }: Target): void {
  const problem = query === '' ? undefined : addGoQuery(new Form(), Buffer.from(query))
  if (problem !== undefined) throw AuthFailure.internal(problem)
}

/** Reads the body. An oversized one yields no bytes, which is invalid JSON. */
function readJson(request: IncomingMessage): Promise<Uint8Array> {
  return new Promise((resolve) => {
    readBody(request, FORM_BYTES_MAX, (body) =>
      resolve(body.kind === 'body' ? body.bytes : new Uint8Array()),
    )
  })
}
