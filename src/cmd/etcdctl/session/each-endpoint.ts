import { CommandFailure } from '../../../cli/command-failure.js'
import type { EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import { METHODS } from '../../../client/methods.js'
import type { CalledMethod } from '../../../net/grpc/memory-channel.js'
import { blockingErrorHint, errorHint } from './error-hints.js'
import type { Session } from './session.js'

/** The given endpoints or, with `--cluster`, the client URLs of all members. */
export async function endpointsOf(session: Session): Promise<readonly string[]> {
  const { endpoints } = await session.settings()
  if (!session.flags.isOn('cluster')) return endpoints
  const { members } = await session.call(
    METHODS.memberList,
    { linearizable: true },
    { formatMessage: (text) => `failed to fetch endpoints from etcd cluster member list: ${text}` },
  )
  return members.flatMap(({ clientURLs }) => clientURLs)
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

/**
 * Calls each endpoint in sequence. Failures are printed to standard error, formatted by `say`.
 * Returns the responses and the last failure.
 */
export async function callEachEndpoint<Request, Response>(
  session: Session,
  { method, request }: { method: CalledMethod<Request, Response>; request: Request },
  say: (endpoint: string, why: string) => string,
): Promise<{ answers: readonly EndpointResponse<Response>[]; failure: string | undefined }> {
  const answers: EndpointResponse<Response>[] = []
  const timeoutMs = session.flags.number('command-timeout')
  let failure: string | undefined
  for (const endpoint of await endpointsOf(session)) {
    const client = await clientOf(session, endpoint)
    try {
      answers.push({ endpoint, response: await client.call(method, request, { timeoutMs }) })
    } catch (error) {
      failure = failureAt(session, error)
      session.console.err(`${say(endpoint, failure)}\n`)
    }
  }
  return { answers, failure }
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
