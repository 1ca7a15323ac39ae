/** The status and metrics of one endpoint at one moment. */
import type { StartupState } from '../../../../base/health-state.js'
import { METHODS } from '../../../../client/methods.js'
import { MemberMetrics } from '../../../../diagnosis/member-metrics.js'
import type { StatusResponse } from '../../../../wire/rpc.js'
import { fetchMetrics } from '../../metrics/fetch.js'
import { startupStateOf } from '../../metrics/startup-state.js'
import { callerOf, reasonOf } from '../../session/each-endpoint.js'
import type { Session } from '../../session/session.js'

export interface Sample {
  readonly endpoint: string
  /** When the metrics arrived. */
  readonly atMs: number
  readonly status: StatusResponse | undefined
  /** Latency of the status call. */
  readonly tookMs: number
  /** The error of the status call; empty on success. */
  readonly failure: string
  /** Set if the member is running, but serves no clients yet. */
  readonly startupState?: StartupState | undefined
  /** Undefined if the metrics could not be fetched. */
  readonly metrics: MemberMetrics | undefined
}

export type Sampler = (timeoutMs: number) => Promise<Sample>

/** Returns a function that samples one endpoint, reusing one connection. */
export async function samplerOf(session: Session, endpoint: string): Promise<Sampler> {
  const call = await callerOf(session, endpoint, { isQuiet: true })
  const { tls } = await session.settings()
  return async (timeoutMs) => {
    const startedMs = performance.now()
    const scrape = fetchMetrics(endpoint, { tls, timeoutMs })
      .catch(() => '')
      .then((text) => ({ atMs: performance.now(), metrics: new MemberMetrics(text) }))
    const calling = call(METHODS.status, {}, timeoutMs).then(
      (status) => ({ status, failure: '' }),
      (error: unknown) => ({ status: undefined, failure: reasonOf(error) }),
    )
    const failure = calling.then((result) => result.failure)
    const probe = startupStateOf(endpoint, failure, { tls, timeoutMs })
    const result = await calling
    const tookMs = performance.now() - startedMs
    const { atMs, metrics } = await scrape
    const sample = { ...result, endpoint, tookMs, atMs, startupState: await probe }
    return { ...sample, metrics: metrics.isEmpty ? undefined : metrics }
  }
}
