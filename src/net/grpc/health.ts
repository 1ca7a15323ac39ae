import type { RpcMethod, StreamCall } from '../../ports/rpc.js'
import type { Codec, Encodable } from '../../wire/codec.js'
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListRequest,
  HealthListResponse,
  type ServingStatus,
} from '../../wire/grpc-health.js'
import { STATUS } from './status.js'
import { serverStreamMethod, unaryMethod } from './typed-methods.js'

/** The statuses that `setStatus` accepts. */
type SettableStatus = Extract<ServingStatus, 'SERVING' | 'NOT_SERVING'>
type CheckResponse = Encodable<typeof HealthCheckResponse>

/** The most services that List returns, as in grpc-go. */
const LISTED_SERVICES_MAX = 100

/** The service grpc.health.v1.Health. The service '' is the server as a whole. */
export class HealthService {
  readonly methods: readonly RpcMethod[]
  readonly #statuses = new Map<string, SettableStatus>()
  /** Open Watch calls, by service name. */
  readonly #watchers = new Map<string, Set<StreamCall<CheckResponse>>>()
  #serverStatus: SettableStatus = 'NOT_SERVING'
  #isSuspended = false

  constructor() {
    this.#statuses.set('', 'NOT_SERVING')
    this.methods = [
      unaryMethod({
        path: '/grpc.health.v1.Health/Check',
        request: HealthCheckRequest as Codec<HealthCheckRequest, never>,
        response: HealthCheckResponse as unknown as Codec<never, CheckResponse>,
        handle: ({ service }, call) => {
          const status = this.#statuses.get(service)
          if (status === undefined) {
            call.fail({ status: STATUS.NOT_FOUND, message: 'unknown service' })
          } else call.reply({ status })
        },
      }),
      unaryMethod({
        path: '/grpc.health.v1.Health/List',
        request: HealthListRequest as Codec<object, never>,
        response: HealthListResponse as unknown as Codec<
          never,
          Encodable<typeof HealthListResponse>
        >,
        handle: (_request, call) => {
          if (this.#statuses.size > LISTED_SERVICES_MAX) {
            const message = `server health list exceeds maximum capacity: ${LISTED_SERVICES_MAX}`
            call.fail({ status: STATUS.RESOURCE_EXHAUSTED, message })
            return
          }
          const statuses = [...this.#statuses].map(([key, status]) => ({ key, value: { status } }))
          call.reply({ statuses })
        },
      }),
      serverStreamMethod({
        path: '/grpc.health.v1.Health/Watch',
        request: HealthCheckRequest as Codec<HealthCheckRequest, never>,
        response: HealthCheckResponse as unknown as Codec<never, CheckResponse>,
        isUnbounded: true,
        handle: ({ service }, call) => this.#watch(service, call),
      }),
    ]
  }

  /** Sets the status of a service, and notifies its watchers immediately. */
  setStatus(service: string, wanted: SettableStatus): void {
    if (service === '') this.#serverStatus = wanted
    const status = service === '' && this.#isSuspended ? 'NOT_SERVING' : wanted
    if (this.#statuses.get(service) === status) return
    this.#statuses.set(service, status)
    for (const call of this.#watchers.get(service) ?? []) call.send({ status })
  }

  /** While it is suspended, the server as a whole is NOT_SERVING, whichever status is set. */
  setSuspended(isSuspended: boolean): void {
    this.#isSuspended = isSuspended
    this.setStatus('', this.#serverStatus)
  }

  #watch(service: string, call: StreamCall<CheckResponse>): void {
    const watchers = this.#watchers.get(service) ?? new Set()
    this.#watchers.set(service, watchers)
    watchers.add(call)
    call.onCancel(() => {
      watchers.delete(call)
      if (watchers.size === 0) this.#watchers.delete(service)
    })
    call.send({ status: this.#statuses.get(service) ?? 'SERVICE_UNKNOWN' })
  }
}
