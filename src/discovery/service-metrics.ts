import { Counter, Registry } from 'prom-client'
import { registryText } from '../api/ops/metrics-text.js'
import { collectProcessMetrics } from '../api/ops/process-metrics.js'

/** The HTTP endpoints that have a request counter. */
export type CountedEndpoint = 'health' | 'new' | 'token'

/**
 * The metrics of the discovery service, with etcd's names: responses by endpoint, code and method.
 */
export class ServiceMetrics {
  readonly #registry = new Registry()
  readonly #counters: Readonly<Record<CountedEndpoint, Counter<'code' | 'method'>>>

  constructor() {
    collectProcessMetrics(this.#registry)
    const counter = (endpoint: CountedEndpoint): Counter<'code' | 'method'> =>
      new Counter({
        name: `endpoint_${endpoint}_requests_total`,
        help:
          `How many /${endpoint} requests processed, ` +
          'partitioned by status code and HTTP method.',
        labelNames: ['code', 'method'],
        registers: [this.#registry],
      })
    this.#counters = { health: counter('health'), new: counter('new'), token: counter('token') }
  }

  countResponse(endpoint: CountedEndpoint, code: number, method: string): void {
    this.#counters[endpoint].inc({ code: String(code), method })
  }

  get contentType(): string {
    return this.#registry.contentType
  }

  text(): Promise<string> {
    return registryText(this.#registry)
  }
}
