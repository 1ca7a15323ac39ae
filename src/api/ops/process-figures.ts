import { collectDefaultMetrics, Gauge, type Registry } from 'prom-client'

/** Between two looks how late the event loop is, ms. Each one wakes up a process that rests. */
const LOOK_MS = 100
/** At rest the delay is the time between two looks: dashboards know Node.js programs with this. */
const REST_MS = 10
const DELAYS = ['min', 'max', 'mean', 'p50', 'p90', 'p99']

/**
 * Memory, processor time and the like of this process, as Node.js programs show them. prom-client
 * would look at the event loop a hundred times a second, also in a process that has nothing to do.
 */
export function collectProcessFigures(register: Registry): void {
  collectDefaultMetrics({ register, eventLoopMonitoringPrecision: LOOK_MS })
  const lag = register.getSingleMetric('nodejs_eventloop_lag_seconds')
  const collect: unknown = lag === undefined ? undefined : Reflect.get(lag, 'collect')
  if (lag === undefined || typeof collect !== 'function') return
  // This one reads the delays for all of them.
  Reflect.set(lag, 'collect', () => {
    collect.call(lag)
    for (const name of DELAYS) {
      const delay = register.getSingleMetric(`nodejs_eventloop_lag_${name}_seconds`)
      if (delay instanceof Gauge) delay.dec((LOOK_MS - REST_MS) / 1000)
    }
  })
}
