import { type EventLoopUtilization, performance } from 'node:perf_hooks'
import type { Metrics } from '../../api/ops/metrics.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'

/** Shares the timer of other periodic tasks, so an idle member does not wake more often. */
const SAMPLE_INTERVAL_MS = 1000
/** Long enough that a start or a burst does not look like a saturated thread. */
const SAMPLES_MAX = 30

/** Publishes how busy the main thread was in the last 30 seconds, once it has run that long. */
export function feedMainThreadUtilization(
  metrics: Metrics,
  timers: Pick<ServerTimers, 'every'>,
): void {
  const samples: EventLoopUtilization[] = []
  timers.every(SAMPLE_INTERVAL_MS, () => {
    if (samples.push(performance.eventLoopUtilization()) > SAMPLES_MAX) samples.shift()
  })
  metrics.onScrape(() => {
    if (samples.length < SAMPLES_MAX) return
    const { utilization } = performance.eventLoopUtilization(samples[0])
    metrics.set('etcd_server_main_thread_utilization', utilization)
  })
}
