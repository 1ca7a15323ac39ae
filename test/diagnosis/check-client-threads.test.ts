// Goal: doctor suggests client threads only to a saturated member that would get some. Method: the
// metrics that members publish, with a main thread that really is busy or idle.
import { setTimeout as pause } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { Metrics } from '../../src/api/ops/metrics.js'
import { diagnosticMetrics } from '../../src/api/v3/overview/diagnostic-metrics.js'
import { checkClientThreads } from '../../src/diagnosis/check-client-threads.js'
import type { Examination } from '../../src/diagnosis/examination.js'
import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'
import { feedMainThreadUtilization } from '../../src/server/metrics/main-thread-utilization.js'
import { optionsWith } from '../member/options-with.js'

async function findingsOf({ running = 0, automatic = 2, samples = 30, isIdle = false }) {
  const metrics = new Metrics()
  metrics.set('etcd_server_client_threads', running)
  metrics.set('etcd_server_client_threads_automatic', automatic)
  // The event loop has not started before its first iteration.
  await pause(0)
  feedMainThreadUtilization(metrics, {
    every: (_intervalMs, sample) => {
      for (let left = samples; left > 0; left--) sample()
    },
  })
  const before = performance.eventLoopUtilization()
  while (isIdle && performance.eventLoopUtilization(before).utilization > 0.2) await pause(50)
  const page = diagnosticMetrics(await metrics.text(), false)
  const observations = [{ name: 'm1', metrics: new MemberMetrics(page) }, { name: 'down' }]
  return checkClientThreads(optionsWith<Examination>({ observations: observations as never }))
}

test('doctor suggests client threads for a saturated member with free cores', async () => {
  const remedy = expect.stringMatching(/--client-threads=-1.* 2 other threads/)
  expect(await findingsOf({})).toMatchObject([{ severity: 'advice', about: 'm1', remedy }])
})

test.each([
  ['is idle', { isIdle: true }],
  ['has just started', { samples: 29 }],
  ['has client threads', { running: 1 }],
  ['lacks the cores or the memory', { automatic: 0 }],
])('a member that %s gets no advice', async (_title, state) => {
  expect(await findingsOf(state)).toEqual([])
})

test.each([
  [0.84, 0],
  [0.85, 1],
])('a utilization of %d gets %d findings', (utilization, count) => {
  const metrics = new MemberMetrics(
    `etcd_server_main_thread_utilization ${utilization}\n` +
      'etcd_server_client_threads 0\netcd_server_client_threads_automatic 2\n',
  )
  const observations = [{ name: 'm1', metrics }] as never
  expect(checkClientThreads(optionsWith<Examination>({ observations }))).toHaveLength(count)
})
