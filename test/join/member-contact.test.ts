// Goal: a member counts as alive while any other member hears from it, and only then. Method: mock
// ports with a virtual clock. test/suites/interop/cluster/copied-member.test.ts asks real members.
import { expect, test } from 'vitest'
import type { JoinPorts } from '../../src/join/join-ports.js'
import { MemberContact } from '../../src/join/member-contact.js'
import { optionsWith } from '../member/options-with.js'
import { memberOf } from './test-cluster.js'

const SOURCES = ['report', 'unable', 'silent'] as const
const CONFIG = { raftReadTimeoutMs: 5000, advertiseClientUrls: [], clientTls: {}, peerTls: {} }

/** Member 2 is down, and member 3 hears from member 1 until `untilMs`. */
function isInContact(source: (typeof SOURCES)[number], untilMs: number): Promise<boolean> {
  let nowMs = 0
  const { id } = memberOf(1)
  const ports = optionsWith<JoinPorts>({
    fetchSilences: async ([url]) => {
      if (url !== 'http://m3:2380') return 'silent'
      const silence = { silentMs: Math.max(0, nowMs - untilMs), wasHeard: true }
      return source === 'report' ? { silences: new Map([[id, silence]]) } : source
    },
    fetchMetrics: async (url) =>
      url === 'http://m3:2379'
        ? `etcd_network_peer_received_bytes_total{From="0"} ${nowMs}\n` +
          `etcd_network_peer_received_bytes_total{From="1"} ${Math.min(nowMs, untilMs)}\n`
        : undefined,
    monotonicMs: () => nowMs,
    sleep: async (ms) => {
      nowMs += ms
    },
  })
  const members = [memberOf(1), memberOf(2), memberOf(3)]
  return new MemberContact(optionsWith(CONFIG), ports).isInContact(id, members)
}

test.each(SOURCES)('only lasting contact counts if the peer port gives %s', async (source) => {
  expect(await isInContact(source, Infinity)).toBe(true)
  expect(await isInContact(source, 6000)).toBe(false)
  expect(await isInContact(source, 0)).toBe(false)
})
