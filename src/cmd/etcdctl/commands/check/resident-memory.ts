import { failureText } from '../../../../base/failure-text.js'
import { MemberMetrics } from '../../../../diagnosis/member-metrics.js'
import { fetchMetrics } from '../../metrics/fetch.js'
import type { Settings } from '../../session/session.js'

const METRIC = 'process_resident_memory_bytes'
const TIMEOUT_MS = 30_000

/** The resident memory of the first endpoint's process from its metrics, or an error message. */
export async function residentBytes({ endpoints, tls }: Settings): Promise<number | string> {
  const [endpoint = ''] = endpoints
  let text: string
  try {
    text = await fetchMetrics(endpoint, { tls, timeoutMs: TIMEOUT_MS })
  } catch (error) {
    return `fetch error: ${failureText(error)}`
  }
  return new MemberMetrics(text).value(METRIC) ?? `could not find: ${METRIC}`
}
