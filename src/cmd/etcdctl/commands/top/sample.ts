/** The status and metrics of one endpoint at one moment. */
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import type { StatusResponse } from '../../../../wire/rpc.js'
import { fetchMetrics } from '../../metrics/fetch.js'
import { type Metrics, readMetrics } from '../../metrics/parse.js'
import { clientOf } from '../../session/each-endpoint.js'
import type { Session } from '../../session/session.js'

export interface Sample {
  readonly endpoint: string
  readonly atMs: number
  readonly status: StatusResponse | undefined
  /** Latency of the status call. */
  readonly tookMs: number
  /** The error of the status call; empty on success. */
  readonly failure: string
  /** Undefined if the metrics could not be fetched. */
  readonly metrics: Metrics | undefined
}

/** The last part of the gRPC error: `… connect: connection refused"`. */
const reasonOf = ({ message, goText }: ClientError): string =>
  /([^:"]+)"?$/.exec(/desc = "(.*)"/.exec(message)?.[1] ?? goText)?.[1]?.trim() ?? goText

/** Returns a function that samples one endpoint, reusing one connection. */
export async function samplerOf(session: Session, endpoint: string) {
  const client = await clientOf(session, endpoint)
  const { tls } = await session.settings()
  return async (timeoutMs: number): Promise<Sample> => {
    const startedMs = performance.now()
    const page = fetchMetrics(endpoint, { tls, timeoutMs }).then(readMetrics, () => undefined)
    const asked = await client.call(METHODS.status, {}, { timeoutMs }).then(
      (status) => ({ status, failure: '' }),
      (error: unknown) => ({ status: undefined, failure: reasonOf(ClientError.from(error)) }),
    )
    const tookMs = performance.now() - startedMs
    return { ...asked, endpoint, tookMs, atMs: performance.now(), metrics: await page }
  }
}
