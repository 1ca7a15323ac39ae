import { STARTUP_STATES, type StartupState } from '../../../base/health-state.js'
import type { ClientOptions } from '../../../client/client.js'
import { TIMEOUT_REASON } from '../../../diagnosis/examination.js'
import { sleep } from '../../../platform/timers.js'
import { fetchFromMember } from './fetch.js'

/**
 * Why a status call gets no response, if that is because the member does not serve clients yet.
 * Such a member still responds to `/readyz`, which is requested during the second half of the
 * call's timeout. `failure` resolves to the reason why the call failed, or to ''.
 */
export async function startupStateOf(
  endpoint: string,
  failure: Promise<string>,
  { tls, timeoutMs }: Readonly<{ tls: ClientOptions['tls']; timeoutMs: number }>,
): Promise<StartupState | undefined> {
  const settled = new AbortController()
  const early = await Promise.race([failure, sleep(timeoutMs / 2, settled.signal)])
  settled.abort()
  if (typeof early === 'string' && !early.endsWith(TIMEOUT_REASON)) return undefined
  try {
    const options = { tls, timeoutMs: timeoutMs / 2 }
    const { text } = await fetchFromMember(endpoint, '/readyz/linearizable_read', options)
    if ((await failure) === '') return undefined
    return STARTUP_STATES.find((state) => text.includes(` failed: ${state}: `))
  } catch {
    // The failure of the status call is all that is known.
    return undefined
  }
}
