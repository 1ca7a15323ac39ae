// Goal: each sample covers the interval since the previous one, and is derived from the metrics
// histograms.
import { expect, test } from 'vitest'
import { Metrics } from '../../../src/api/ops/metrics.js'
import { memberObserver } from '../../../src/server/metrics/member-metrics.js'
import { v2RequestMetrics } from '../../../src/server/metrics/v2-metrics.js'
import { ChartSampler } from '../../../src/server/overview/chart-sampler.js'

const transport = { longestRoundTripMs: undefined as number | undefined }
const member = {
  backend: { sizeBytes: 3 * 1024 },
  hub: { watcherCount: 4 },
  state: { lessor: { size: 5 } },
} as never

test('counts and latencies cover the interval since the last sample', () => {
  const metrics = new Metrics()
  const observer = memberObserver(metrics)
  observer.proposalEnded('put', true, 5000)
  let callCount = 7
  metrics.countRequests('v3', () => callCount)
  const v2 = v2RequestMetrics(metrics)
  const sampler = new ChartSampler(metrics, { member, transport }, 1000)
  expect(sampler.take(11_000)).toMatchObject({
    requests: 0,
    writeMicros: undefined,
    rangeMicros: undefined,
    roundTripMicros: undefined,
    storeKibibytes: 3,
    watchers: 4,
    leases: 5,
  })
  observer.proposalEnded('txn', true, 1.5)
  observer.proposalEnded('leaseGrant', true, 6000)
  observer.rangeServed(0.5)
  observer.readEnded('range', false, 0.5)
  callCount += 4
  for (const method of ['PUT', 'GET']) v2.received(method)
  transport.longestRoundTripMs = 0.25
  // The timer is one interval late, so the rate is half of the count.
  const sample = sampler.take(31_000)
  expect(sample.requests).toBe(3)
  expect(sample.writeMicros).toBeGreaterThan(1000)
  expect(sample.writeMicros).toBeLessThanOrEqual(2000)
  expect(sample.rangeMicros).toBeLessThanOrEqual(1000)
  expect(sample.roundTripMicros).toBe(250)
  expect(sample.memoryKibibytes).toBeGreaterThan(1024)
  expect(sampler.take(41_000)).toMatchObject({ requests: 0, writeMicros: undefined })
})
