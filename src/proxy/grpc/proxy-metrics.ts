import { Counter, Gauge, Registry } from 'prom-client'
import { registryText } from '../../api/ops/metrics-text.js'
import { collectProcessMetrics } from '../../api/ops/process-metrics.js'

/** The Prometheus metrics of a gRPC proxy. */
export class ProxyMetrics {
  readonly #registry = new Registry()
  readonly #hits: Gauge
  readonly #misses: Gauge
  readonly #keys: Gauge
  readonly #watchers: Gauge
  readonly #events: Counter

  constructor() {
    const registers = [this.#registry]
    collectProcessMetrics(this.#registry)
    const gauge = (name: string, help: string): Gauge => new Gauge({ name, help, registers })
    this.#hits = gauge('etcd_grpc_proxy_cache_hits_total', 'Total number of cache hits')
    this.#misses = gauge('etcd_grpc_proxy_cache_misses_total', 'Total number of cache misses')
    this.#keys = gauge('etcd_grpc_proxy_cache_keys_total', 'Total number of keys/ranges cached')
    this.#watchers = gauge(
      'etcd_grpc_proxy_watchers_coalescing_total',
      'Total number of current watchers coalescing',
    )
    this.#events = new Counter({
      name: 'etcd_grpc_proxy_events_coalescing_total',
      help: 'Total number of events coalescing',
      registers,
    })
  }

  cacheUsed(outcome: 'hit' | 'miss'): void {
    if (outcome === 'hit') this.#hits.inc()
    else this.#misses.inc()
  }

  cacheSize(entries: number): void {
    this.#keys.set(entries)
  }

  /** Adjusts the number of watchers that share another's upstream watch. */
  watchersShared(change: number): void {
    this.#watchers.inc(change)
  }

  /** Counts responses delivered to additional watchers of a shared watch. */
  responsesShared(count: number): void {
    this.#events.inc(count)
  }

  get contentType(): string {
    return this.#registry.contentType
  }

  text(): Promise<string> {
    return registryText(this.#registry)
  }
}
