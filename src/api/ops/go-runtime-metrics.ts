/**
 * The `go_*` metrics of Go's Prometheus client, filled with the closest Node.js equivalents so that
 * generic Go dashboards work. docs/reference/metrics.md defines each one.
 */
import { PerformanceObserver, performance } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import { networkBytes, threadCount } from '../../platform/process/open-files.js'
import type { MetricFamily, MetricSample } from './metrics-text.js'

/** Recent GC pauses from which the quantiles are computed. Go's client uses a smaller window. */
const RECENT_PAUSES_MAX = 1000
const QUANTILES = [0, 0.25, 0.5, 0.75, 1] as const

/** GC pauses. One instance per process, shared by all its members. */
class GcPauses {
  readonly #recentSeconds: number[] = []
  #next = 0
  #count = 0
  #sumSeconds = 0
  #lastUnixSeconds = 0

  constructor() {
    const observer = new PerformanceObserver((list) => {
      for (const { duration, startTime } of list.getEntries()) this.#add(duration, startTime)
    })
    observer.observe({ entryTypes: ['gc'] })
  }

  #add(durationMs: number, startMs: number): void {
    const seconds = durationMs / 1000
    this.#recentSeconds[this.#next] = seconds
    this.#next = (this.#next + 1) % RECENT_PAUSES_MAX
    this.#count++
    this.#sumSeconds += seconds
    this.#lastUnixSeconds = (performance.timeOrigin + startMs + durationMs) / 1000
  }

  get lastUnixSeconds(): number {
    return this.#lastUnixSeconds
  }

  samples(name: string): readonly MetricSample[] {
    const sorted = [...this.#recentSeconds].sort((a, b) => a - b)
    const quantiles = QUANTILES.map((quantile) => ({
      labels: { quantile },
      value: sorted[Math.round(quantile * (sorted.length - 1))] ?? 0,
    }))
    return [
      ...quantiles,
      { metricName: `${name}_sum`, labels: {}, value: this.#sumSeconds },
      { metricName: `${name}_count`, labels: {}, value: this.#count },
    ]
  }
}

let pauses: GcPauses | undefined

const single = (
  type: 'gauge' | 'counter',
  [name, help, value]: readonly [name: string, help: string, value: number],
): MetricFamily => ({ name, help, type, values: [{ labels: {}, value }] })

/** The first call starts observing GC pauses. */
export function goRuntimeFamilies(): readonly MetricFamily[] {
  pauses ??= new GcPauses()
  const threads = threadCount()
  const network = networkBytes()
  const gcName = 'go_gc_duration_seconds'
  const help = 'A summary of the pause duration of garbage collection cycles.'
  const version = `node ${process.version}`
  const gauges: [string, string, number][] = [
    ...memoryGauges(),
    [
      'go_goroutines',
      'Number of resources that keep the event loop alive: sockets, timers, requests.',
      process.getActiveResourcesInfo().length,
    ],
    ['go_sched_gomaxprocs_threads', 'Number of threads that run JavaScript for the member.', 1],
    [
      'go_memstats_last_gc_time_seconds',
      'Number of seconds since 1970 of last garbage collection.',
      pauses.lastUnixSeconds,
    ],
  ]
  if (threads !== undefined) gauges.push(['go_threads', 'Number of OS threads created.', threads])
  const counters: [string, string, number][] = NOT_COUNTED.map((name) => [
    name,
    'Not counted by this runtime.',
    Number.NaN,
  ])
  if (network !== undefined) {
    const over = 'by the process over the network.'
    counters.push(
      ['process_network_receive_bytes_total', `Number of bytes received ${over}`, network.received],
      ['process_network_transmit_bytes_total', `Number of bytes sent ${over}`, network.sent],
    )
  }
  return [
    { name: gcName, help, type: 'summary', values: pauses.samples(gcName) },
    {
      name: 'go_info',
      help: 'Information about the runtime.',
      type: 'gauge',
      values: [{ labels: { version }, value: 1 }],
    },
    ...gauges.map((family) => single('gauge', family)),
    ...counters.map((family) => single('counter', family)),
  ]
}

/** V8 counts neither objects nor total allocated bytes. */
const NOT_COUNTED = ['alloc_bytes', 'frees', 'mallocs'].map((name) => `go_memstats_${name}_total`)
/** Go memory classes that V8 lacks or includes in its heap. */
const WITHIN_HEAP = [
  'buck_hash_sys',
  'gc_sys',
  'mcache_inuse',
  'mcache_sys',
  'mspan_inuse',
  'mspan_sys',
  'stack_inuse',
  'stack_sys',
]

function memoryGauges(): [name: string, help: string, value: number][] {
  const { external } = process.memoryUsage()
  const heap = getHeapStatistics()
  const { used_heap_size: used, total_heap_size: total } = heap
  const released = Math.max(0, total - heap.total_physical_size)
  const named: [string, string, number][] = [
    [
      'alloc_bytes',
      'Number of bytes allocated and still in use, buffers included.',
      used + external,
    ],
    [
      'heap_alloc_bytes',
      'Number of heap bytes allocated and still in use, buffers included.',
      used + external,
    ],
    [
      'heap_inuse_bytes',
      'Number of heap bytes that are in use, buffers included.',
      used + external,
    ],
    ['heap_idle_bytes', 'Number of heap bytes waiting to be used.', Math.max(0, total - used)],
    ['heap_released_bytes', 'Number of heap bytes released to OS.', released],
    ['heap_objects', 'Not counted by this runtime.', Number.NaN],
    [
      'heap_sys_bytes',
      'Number of heap bytes obtained from system, buffers included.',
      total + external,
    ],
    [
      'sys_bytes',
      'Number of bytes obtained from system for the heap and buffers.',
      total + external,
    ],
    ['other_sys_bytes', 'Number of bytes that V8 uses outside its heap.', heap.malloced_memory],
    ['next_gc_bytes', 'Not available in this runtime.', Number.NaN],
    ...WITHIN_HEAP.map((name): [string, string, number] => [
      `${name}_bytes`,
      'Always 0: V8 has no such memory, or counts it as heap.',
      0,
    ]),
  ]
  const gcSettings: [string, string, number][] = [
    ['go_gc_gogc_percent', 'Not a setting of this runtime.', Number.NaN],
    ['go_gc_gomemlimit_bytes', 'Heap size limit in bytes.', heap.heap_size_limit],
  ]
  return [
    ...gcSettings,
    ...named.map(([name, help, value]): [string, string, number] => [
      `go_memstats_${name}`,
      help,
      value,
    ]),
  ]
}
