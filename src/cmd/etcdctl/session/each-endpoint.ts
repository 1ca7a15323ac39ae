import { errors } from '../../../base/errors.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import type { EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import { METHODS } from '../../../client/methods.js'
import { TIMEOUT_REASON } from '../../../diagnosis/examination.js'
import type { CalledMethod } from '../../../net/grpc/memory-channel.js'
import { STATUS } from '../../../net/grpc/status.js'
import { blockingErrorHint, errorHint } from './error-hints.js'
import { metricsToken } from './metrics-token.js'
import type { Session } from './session.js'

const LEARNER_ERROR = errors.LEARNER_RPC_NOT_SUPPORTED.message

/** The given endpoints or, with `--cluster`, the client URLs of all members. */
export async function endpointsOf(session: Session): Promise<readonly string[]> {
  const { endpoints } = await session.settings()
  if (!session.flags.isOn('cluster')) return endpoints
  const client = await session.client()
  const options = { timeoutMs: session.flags.number('command-timeout') }
  try {
    const { members } = await client.call(METHODS.memberList, { linearizable: true }, options)
    return members.flatMap(({ clientURLs }) => clientURLs)
  } catch (thrown) {
    const error = ClientError.from(thrown)
    // etcd's etcdctl exits with code 1 here, even after a failed login.
    if (error.isLogin) throw new CommandFailure(error.goText)
    const message = `failed to fetch endpoints from etcd cluster member list: ${error.goText}`
    throw new CommandFailure(message, EXIT.error, error)
  }
}

/**
 * Runs a read-only check on the endpoints of `endpointsOf`. Without a quorum, `--cluster` fails as
 * in etcd, but first checks the members of one member's local list.
 */
export async function checkEndpoints(
  session: Session,
  check: (endpoints: readonly string[]) => Promise<void>,
): Promise<void> {
  let endpoints: readonly string[]
  try {
    endpoints = await endpointsOf(session)
  } catch (error) {
    const cause = error instanceof CommandFailure ? error.cause : undefined
    const wasSent = cause instanceof ClientError && !cause.isUnsent
    if (!wasSent || cause.message === LEARNER_ERROR || !isLocalFailure(cause)) throw error
    const local = await session.call(METHODS.memberList, {}).catch(() => undefined)
    if (local === undefined) throw error
    session.console.err('Warning: no quorum has confirmed the member list; it may be outdated.\n')
    await check(local.members.flatMap(({ clientURLs }) => clientURLs))
    throw error
  }
  await check(endpoints)
}

/** A client for this endpoint only. */
export async function clientOf(session: Session, endpoint: string): Promise<EtcdClient> {
  return session.connectTo({ ...(await session.settings()), endpoints: [endpoint] })
}

export interface EndpointResponse<Response> {
  readonly endpoint: string
  readonly response: Response
}

/** The error message for one endpoint. An authentication failure throws: all would reject it. */
export function failureAt(session: Session, error: unknown): string {
  const failure = ClientError.from(error)
  if (failure.isLogin) throw session.failureOf(failure)
  return failure.goText
}

/** Whether an endpoint cannot log a user in because of its own state, whatever the password. */
const isLocalFailure = ({ status, message }: ClientError): boolean =>
  status === STATUS.DEADLINE_EXCEEDED || status === STATUS.UNAVAILABLE || message === LEARNER_ERROR

type EndpointCall = <Request, Response>(
  method: CalledMethod<Request, Response>,
  request: Request,
  timeoutMs: number,
) => Promise<Response>

/**
 * Makes calls to this endpoint only. A learner rejects logins, so it gets a token from the given
 * endpoints. A quiet caller logs no failed attempts.
 */
export async function callerOf(
  session: Session,
  endpoint: string,
  { isQuiet = false } = {},
): Promise<EndpointCall> {
  const settings = { ...(await session.settings()), endpoints: [endpoint] }
  const client = session.connectTo(settings, { isQuiet })
  let anonymous: EtcdClient | undefined
  let token: string | undefined
  return async (method, request, timeoutMs) => {
    if (token === undefined) {
      try {
        return await client.call(method, request, { timeoutMs })
      } catch (error) {
        const { isLogin, message } = ClientError.from(error)
        if (isLogin && message === LEARNER_ERROR) token = await metricsToken(session, timeoutMs)
        if (token === undefined) throw error
      }
    }
    anonymous ??= session.connectTo({ ...settings, user: '', password: '' }, { isQuiet })
    try {
      return await anonymous.call(method, request, { timeoutMs, metadata: { token } })
    } catch (error) {
      // The token may have expired.
      token = undefined
      throw error
    }
  }
}

/**
 * Calls each endpoint in sequence. Failures are printed to standard error, formatted by `say`.
 * Returns the responses and the last failure.
 */
export async function callEachEndpoint<Request, Response>(
  session: Session,
  call: { endpoints: readonly string[]; method: CalledMethod<Request, Response>; request: Request },
  say: (endpoint: string, why: string) => string,
): Promise<{ answers: readonly EndpointResponse<Response>[]; failure: string | undefined }> {
  const { endpoints, method, request } = call
  const answers: EndpointResponse<Response>[] = []
  const timeoutMs = session.flags.number('command-timeout')
  let failure: string | undefined
  for (const endpoint of endpoints) {
    const callEndpoint = await callerOf(session, endpoint)
    try {
      answers.push({ endpoint, response: await callEndpoint(method, request, timeoutMs) })
    } catch (thrown) {
      const error = ClientError.from(thrown)
      // One member that is down must not hide the others.
      const canContinue = endpoints.length > 1 && isLocalFailure(error)
      failure = canContinue ? error.goText : failureAt(session, error)
      session.console.err(`${say(endpoint, failure)}\n`)
    }
  }
  return { answers, failure }
}

/** A short reason for a failed call, such as `connection refused`. */
export function reasonOf(error: unknown): string {
  const { message, goText } = ClientError.from(error)
  const text = /desc = "(.*)"/.exec(message)?.[1] ?? goText
  const reason = /([^:"]+)"?$/.exec(text)?.[1]?.trim() ?? goText
  return /deadline exceeded|i\/o timeout/.test(reason) ? TIMEOUT_REASON : reason
}

/** Fails the command with code 1 if a call failed. The errors are already printed; adds a hint. */
export function failIfAnyFailed(
  { console, lastAttempt: reached }: Session,
  failure: string | undefined,
): void {
  if (failure === undefined) return
  const hint = (console.isTerminal ? errorHint : blockingErrorHint)(failure, reached)
  if (hint !== undefined) console.err(`${hint}\n`)
  throw new CommandFailure('')
}
