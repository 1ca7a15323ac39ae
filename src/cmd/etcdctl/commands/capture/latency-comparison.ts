/** The result of a replay: captured and replayed latencies by method. */
import { quoteGo } from '../../../../base/format/go-json.js'
import type { Printable } from '../../../../cli/printable.js'

interface Latencies {
  readonly capturedMs: number[]
  readonly replayedMs: number[]
  capturedFailures: number
  replayedFailures: number
}

interface ReplayTotals {
  readonly replayed: number
  readonly leftOut: number
  readonly tookMs: number
  /** The largest delay of a call behind its schedule. */
  readonly latestMs: number
}

const QUANTILES = { p50: 0.5, p99: 0.99, max: 1 } as const

function summary(latenciesMs: readonly number[]): Record<keyof typeof QUANTILES, number> {
  const sorted = Float64Array.from(latenciesMs).sort()
  const part = (quantile: number): number => {
    const found = sorted[Math.max(0, Math.ceil(sorted.length * quantile) - 1)] ?? 0
    return Number(found.toFixed(2))
  }
  return { p50: part(QUANTILES.p50), p99: part(QUANTILES.p99), max: part(QUANTILES.max) }
}

export class LatencyComparison {
  readonly #byCall = new Map<string, Latencies>()

  #of(call: string): Latencies {
    const known = this.#byCall.get(call)
    if (known !== undefined) return known
    const latencies: Latencies = {
      capturedMs: [],
      replayedMs: [],
      capturedFailures: 0,
      replayedFailures: 0,
    }
    this.#byCall.set(call, latencies)
    return latencies
  }

  add(
    call: string,
    original: { ms: number; failed: boolean },
    replay: { ms: number; failed: boolean },
  ): void {
    const latencies = this.#of(call)
    latencies.capturedMs.push(original.ms)
    latencies.replayedMs.push(replay.ms)
    if (original.failed) latencies.capturedFailures += 1
    if (replay.failed) latencies.replayedFailures += 1
  }

  output({ replayed, leftOut, tookMs, latestMs }: ReplayTotals): Printable {
    const rows = [...this.#byCall].sort(([one], [other]) => (one < other ? -1 : 1))
    const columns = rows.map(([call, latencies]) => ({
      call,
      count: latencies.replayedMs.length,
      captured: { ...summary(latencies.capturedMs), failed: latencies.capturedFailures },
      replayed: { ...summary(latencies.replayedMs), failed: latencies.replayedFailures },
    }))
    const table = {
      header: [
        'call',
        'count',
        'captured p50 ms',
        'p99',
        'max',
        'failed',
        'replayed p50 ms',
        'p99',
        'max',
        'failed',
      ],
      rows: columns.map(({ call, count, captured, replayed: replay }) =>
        [call, count, ...Object.values(captured), ...Object.values(replay)].map(String),
      ),
      isNamed: true,
    }
    const seconds = (tookMs / 1000).toFixed(1)
    const skipped = leftOut === 0 ? '' : `; skipped ${leftOut} that cannot be replayed`
    const late = `at most ${latestMs.toFixed(0)} ms late`
    const total = `Replayed ${replayed} calls in ${seconds} s, ${late}${skipped}\n`
    return {
      simple: () => {
        const widths = table.header.map((title, at) =>
          table.rows.reduce((width, row) => Math.max(width, row[at]?.length ?? 0), title.length),
        )
        const lines = [table.header, ...table.rows].map((row) =>
          row
            .map((cell, at) =>
              at === 0 ? cell.padEnd(widths[at] ?? 0) : cell.padStart(widths[at] ?? 0),
            )
            .join('  '),
        )
        return `${lines.join('\n')}\n${total}`
      },
      table: () => table,
      json: () =>
        `{"calls":[${columns.map((one) => JSON.stringify(one)).join(',')}],` +
        `"total":${quoteGo(total.trim())}}\n`,
    }
  }
}
