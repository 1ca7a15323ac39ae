/** What a replay found: how long callers waited there and here. */
import { quoteGo } from '../../../base/go-json.js'
import type { Printable } from '../../command-line/printable.js'

interface Waits {
  readonly thereMs: number[]
  readonly hereMs: number[]
  failedThere: number
  failedHere: number
}

export interface ReplayTotals {
  readonly replayed: number
  readonly leftOut: number
  readonly tookMs: number
  /** How much later than planned a call began at worst. */
  readonly latestMs: number
}

const SHARES = { p50: 0.5, p99: 0.99, max: 1 } as const

function summary(waitsMs: readonly number[]): Record<keyof typeof SHARES, number> {
  const sorted = Float64Array.from(waitsMs).sort()
  const part = (share: number): number => {
    const found = sorted[Math.max(0, Math.ceil(sorted.length * share) - 1)] ?? 0
    return Number(found.toFixed(2))
  }
  return { p50: part(SHARES.p50), p99: part(SHARES.p99), max: part(SHARES.max) }
}

export class ComparedWaits {
  readonly #byCall = new Map<string, Waits>()

  #of(call: string): Waits {
    const known = this.#byCall.get(call)
    if (known !== undefined) return known
    const waits: Waits = { thereMs: [], hereMs: [], failedThere: 0, failedHere: 0 }
    this.#byCall.set(call, waits)
    return waits
  }

  add(
    call: string,
    there: { ms: number; failed: boolean },
    here: { ms: number; failed: boolean },
  ): void {
    const waits = this.#of(call)
    waits.thereMs.push(there.ms)
    waits.hereMs.push(here.ms)
    if (there.failed) waits.failedThere += 1
    if (here.failed) waits.failedHere += 1
  }

  answer({ replayed, leftOut, tookMs, latestMs }: ReplayTotals): Printable {
    const rows = [...this.#byCall].sort(([one], [other]) => (one < other ? -1 : 1))
    const columns = rows.map(([call, waits]) => ({
      call,
      count: waits.hereMs.length,
      captured: { ...summary(waits.thereMs), failed: waits.failedThere },
      replayed: { ...summary(waits.hereMs), failed: waits.failedHere },
    }))
    const table = {
      header: [
        ...['call', 'count', 'captured p50 ms', 'p99', 'max', 'failed'],
        ...['replayed p50 ms', 'p99', 'max', 'failed'],
      ],
      rows: columns.map(({ call, count, captured, replayed: here }) =>
        [call, count, ...Object.values(captured), ...Object.values(here)].map(String),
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
          Math.max(title.length, ...table.rows.map((row) => row[at]?.length ?? 0)),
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
