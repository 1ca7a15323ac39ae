/** CPU and heap profiles from V8, through the Node.js inspector. */
import { type HeapProfiler, type Profiler, Session } from 'node:inspector/promises'
import { sleep } from '../timers.js'

/** CPU sampling interval, µs, as in Go. */
export const CPU_PERIOD_MICROS = 10_000
/** Heap sampling interval, as in Go. */
export const HEAP_PERIOD_BYTES = 512 * 1024

export type CpuProfile = Profiler.Profile
export type HeapNode = HeapProfiler.SamplingHeapProfileNode

/** Create only one per process: V8 has one profiler of each kind. */
export class ProcessProfiler {
  readonly #session = new Session()
  #isProfiling = false

  private constructor() {
    this.#session.connect()
  }

  /** Starts sampling allocations, which has negligible cost. */
  static async start(): Promise<ProcessProfiler> {
    const profiler = new ProcessProfiler()
    const session = profiler.#session
    await session.post('HeapProfiler.startSampling', { samplingInterval: HEAP_PERIOD_BYTES })
    await session.post('Profiler.enable')
    await session.post('Profiler.setSamplingInterval', { interval: CPU_PERIOD_MICROS })
    return profiler
  }

  /** Profiles the main thread for this long; undefined if a profile is already running. */
  async cpu(durationMs: number, signal: AbortSignal): Promise<CpuProfile | undefined> {
    if (this.#isProfiling) return undefined
    this.#isProfiling = true
    try {
      await this.#session.post('Profiler.start')
      await sleep(durationMs, signal)
      return (await this.#session.post('Profiler.stop')).profile
    } finally {
      this.#isProfiling = false
    }
  }

  /** Live allocations, by call stack. */
  async heap(): Promise<HeapNode> {
    return (await this.#session.post('HeapProfiler.getSamplingProfile')).profile.head
  }

  close(): void {
    this.#session.disconnect()
  }
}
