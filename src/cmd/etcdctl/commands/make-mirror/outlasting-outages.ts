import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { isTransient } from '../../../../client/recovery.js'
import { STATUS } from '../../../../net/grpc/status.js'
import { sleep } from '../../../../platform/timers.js'

const RETRY_DELAY_MS = 500

/** A quota and a learner reject a call for as long as no operator acts. */
const isOutage = (error: ClientError): boolean =>
  isTransient(error) &&
  error.status !== STATUS.RESOURCE_EXHAUSTED &&
  error.code !== 'LEARNER_RPC_NOT_SUPPORTED'

/** Repeats each call until its cluster is back or the client closes. A write may apply twice. */
export const outlastingOutages = (client: Pick<EtcdClient, 'call'>): Pick<EtcdClient, 'call'> => ({
  async call(method, request, options) {
    for (;;) {
      try {
        return await client.call(method, request, options)
      } catch (error) {
        if (!isOutage(ClientError.from(error))) throw error
        await sleep(RETRY_DELAY_MS)
      }
    }
  },
})
