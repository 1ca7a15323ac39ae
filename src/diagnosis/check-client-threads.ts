import type { Examination } from './examination.js'
import type { Finding } from './finding.js'

/** From this utilization on, requests queue for the main thread. */
const SATURATED_UTILIZATION = 0.85

/** Suggests client threads to the members that need them, and have the resources for them. */
export function checkClientThreads({ observations }: Examination): readonly Finding[] {
  return observations.flatMap(({ name, metrics }): readonly Finding[] => {
    const utilization = metrics?.value('etcd_server_main_thread_utilization') ?? 0
    const count = metrics?.value('etcd_server_client_threads_automatic') ?? 0
    const hasThreads = metrics?.value('etcd_server_client_threads') !== 0
    if (utilization < SATURATED_UTILIZATION || count === 0 || hasThreads) return []
    const what =
      `The main thread is nearly saturated: it was busy for ${Math.round(100 * utilization)}% ` +
      'of the last 30s, which raises the latency of all requests.'
    const remedy =
      'if client traffic causes this load, restart it with --client-threads=-1, which moves ' +
      `connections and TLS to ${count} other ${count === 1 ? 'thread' : 'threads'}`
    return [{ severity: 'advice', about: name, what, remedy }]
  })
}
