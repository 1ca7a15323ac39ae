// Goal: doctor suggests --pressure-compaction-retention only to members that have the flag, says why
// it cannot compact, and does not report the history that it keeps on purpose. Method: the metrics
// that a member publishes in each state.
import { expect, test } from 'vitest'
import { Metrics } from '../../src/api/ops/metrics.js'
import { checkMemory } from '../../src/diagnosis/check-memory.js'
import { checkSpace } from '../../src/diagnosis/check-space.js'
import type { Examination } from '../../src/diagnosis/examination.js'
import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'
import type { PressureObstacle } from '../../src/member/backend/pressure-compactor.js'
import { exportPressureCompactions } from '../../src/server/metrics/pressure-compaction-metrics.js'
import { optionsWith } from '../member/options-with.js'

const QUOTA_BYTES = 1e9
const FLAG = '--pressure-compaction-retention'

type State = 'unsupported' | 'off' | 'on' | PressureObstacle

/** The findings for a member with this share of its quota in use, or one that is out of memory. */
async function findingsOf(state: State, use: number | 'memory'): Promise<readonly string[]> {
  const metrics = new Metrics()
  const usedBytes = use === 'memory' ? 0 : use * QUOTA_BYTES
  metrics.set('etcd_server_quota_backend_used_bytes', usedBytes)
  metrics.set('etcd_server_memory_pressure', use === 'memory' ? 1 : 0)
  if (state !== 'unsupported' && state !== 'off') {
    const cause = use === 'memory' ? 'memory' : 'quota'
    const obstacles = new Map(state === 'on' ? [] : [[cause, state] as const])
    metrics.set('etcd_debugging_mvcc_current_revision', 2_000_000)
    exportPressureCompactions(metrics, { counts: { quota: 0, memory: 0 }, obstacles }, 300_000)
  }
  const text = await metrics.text()
  const page = state === 'unsupported' ? text.replace(/^etcd_server_pressure.*$/gm, '') : text
  const status = { dbSize: usedBytes, dbSizeQuota: QUOTA_BYTES, header: { revision: 2_000_000 } }
  const member = { name: 'm1', endpoint: 'm1', member: {}, flags: new Map(), status }
  const examination = optionsWith<Examination>({
    observations: [{ ...member, metrics: new MemberMetrics(page) }] as never,
    alarms: [],
    prefixes: [],
    nowMs: Date.now(),
  })
  const findings = [...checkSpace(examination), ...checkMemory(examination)]
  return findings.map(({ what, remedy }) => `${what} -> ${remedy}`)
}

test.each<[State, number | 'memory', RegExp]>([
  ['off', 0.7, new RegExp(`-> start all members with ${FLAG} 5m; if you need no history`)],
  ['off', 'memory', new RegExp(`-> raise .* start these members with ${FLAG} 5m$`)],
  ['unsupported', 0.7, /-> set --auto-compaction-retention; if you need no history/],
  ['unsupported', 'memory', /compact after each batch$/],
  ['live_data', 0.8, /Live keys take the space.* can free little, .* -> .*delete unneeded keys/],
  ['live_data', 'memory', /Live keys or clients take the memory.* can free little.* delete keys/],
  ['retention', 0.8, new RegExp(`keeps the remaining history.* -> wait .* lower ${FLAG}`)],
  ['retention', 'memory', /keeps the remaining history.* Otherwise wait until/],
  ['tombstones', 'memory', /only after another write.* Otherwise write once/],
  ['on', 0.9, /-> run doctor again in a moment/],
  ['on', 'memory', /Otherwise run doctor again in a moment/],
])('the flag is %s at a use of %s', async (state, use, expected) => {
  expect(await findingsOf(state, use)).toEqual([expect.stringMatching(expected)])
})

test('history that the member will compact by itself is not reported', async () => {
  expect(await findingsOf('on', 0.74)).toEqual([])
})
