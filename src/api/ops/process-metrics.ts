import { collectDefaultMetrics, Gauge, type Registry } from 'prom-client'

/** Sampling interval of the event-loop lag, ms. Each sample wakes an idle process. */
const SAMPLE_INTERVAL_MS = 100
/** An idle process reports its sampling interval as lag. Dashboards expect this default, ms. */
const DEFAULT_INTERVAL_MS = 10
const DELAYS = ['min', 'max', 'mean', 'p50', 'p90', 'p99']

/**
 * Registers the standard Node.js process metrics: memory, CPU time and so on. By default
 * prom-client samples the event loop 100 times per second even when the process is idle; this
 * samples less often and corrects the reported lag.
 */
export function collectProcessMetrics(register: Registry): void {
  collectDefaultMetrics({ register, eventLoopMonitoringPrecision: SAMPLE_INTERVAL_MS })
  const offsetSeconds = (SAMPLE_INTERVAL_MS - DEFAULT_INTERVAL_MS) / 1000
  for (const name of DELAYS) {
    const delay = register.getSingleMetric(`nodejs_eventloop_lag_${name}_seconds`)
    if (!(delay instanceof Gauge)) continue
    const set = delay.set.bind(delay)
    // Without a sample since the last scrape, the collector reports about zero.
    Reflect.set(delay, 'set', (labels: Record<string, string>, seconds: number) =>
      set(labels, Math.max(0, seconds - offsetSeconds)),
    )
  }
}
