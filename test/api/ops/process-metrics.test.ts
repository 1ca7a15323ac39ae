import perfHooks from 'node:perf_hooks'
import { Registry } from 'prom-client'
import { expect, test, vi } from 'vitest'
import { collectProcessMetrics } from '../../../src/api/ops/process-metrics.js'

test('event-loop lag is reported as if it were sampled every 10 ms', async () => {
  const seen = { min: 100.5e6, max: 140e6, mean: 102e6, stddev: 3e6 }
  const percentile = (percent: number): number => (100 + percent / 10) * 1e6
  const monitor = vi
    .spyOn(perfHooks, 'monitorEventLoopDelay')
    .mockReturnValue({ ...seen, percentile, enable: vi.fn(), reset: vi.fn() } as never)
  const registry = new Registry()
  collectProcessMetrics(registry)
  const askedFor = monitor.mock.lastCall
  monitor.mockRestore()
  expect(askedFor).toEqual([{ resolution: 100 }])
  const text = await registry.metrics()
  const shown = Object.fromEntries(
    [...text.matchAll(/^nodejs_eventloop_lag_(\w+)_seconds (.*)$/gm)].map(([, name, value]) => [
      name,
      Number(Number(value).toFixed(6)),
    ]),
  )
  expect(shown).toEqual({
    min: 0.0105,
    max: 0.05,
    mean: 0.012,
    stddev: 0.003,
    p50: 0.015,
    p90: 0.019,
    p99: 0.0199,
  })
})

test('the event-loop lag is not negative before the first sample', async () => {
  const registry = new Registry()
  collectProcessMetrics(registry)
  expect(await registry.metrics()).not.toMatch(/^nodejs_eventloop_lag_\w+ -/m)
})
