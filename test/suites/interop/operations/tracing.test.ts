// Goal: a collector gets the same call spans as from etcd 3.5, with child spans for the member's
// work. Method: a third-party collector, and the same calls to a member of each kind.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import type { MemberKind } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { type CollectedSpan, startTraceCollector } from '../support/trace-collector.js'

const CALLS = ['etcdserverpb.KV/Put', 'etcdserverpb.KV/Range', 'etcdserverpb.Lease/LeaseRevoke']

describeWith(['daemon', 'etcd-3.5', 'etcdctl'], 'traces', () => {
  let collector: Awaited<ReturnType<typeof startTraceCollector>>
  beforeAll(async () => {
    collector = await startTraceCollector()
  })
  afterAll(() => collector.stop())

  /** The spans that the collector has received once the member has stopped. */
  async function spansOf(kind: MemberKind): Promise<readonly CollectedSpan[]> {
    const before = collector.spans.length
    const flags = [
      '--experimental-enable-distributed-tracing',
      `--experimental-distributed-tracing-address=${collector.address}`,
      '--experimental-distributed-tracing-service-name=store',
      `--experimental-distributed-tracing-instance-id=${kind}`,
      '--experimental-distributed-tracing-sampling-rate=1000000',
    ]
    const cluster = await Cluster.start({ name: 'tracing', kinds: [kind], flags })
    try {
      await cluster.ctl(['put', 'k', 'v'])
      await cluster.ctl(['get', 'k'])
      await expect(cluster.ctl(['lease', 'revoke', '77'])).rejects.toThrow('lease not found')
      const has = (name: string): boolean =>
        collector.spans.slice(before).some((span) => span.name === name)
      await collector.until(() => CALLS.every(has))
    } finally {
      await cluster.destroy()
    }
    return collector.spans.slice(before)
  }

  test("name calls as etcd does, and have child spans for the member's work", async () => {
    const [theirs, ours] = [await spansOf('etcd-3.5'), await spansOf('ours')]
    const shown = (spans: readonly CollectedSpan[], name: string): unknown => {
      const span = spans.findLast((one) => one.name === name)
      return {
        kind: span?.kind,
        status: span?.status,
        parent: span?.parentSpanId,
        resource: { ...span?.resource, 'service.instance.id': '' },
        attributes: { ...span?.attributes, 'net.sock.peer.port': 0 },
      }
    }
    for (const name of CALLS) expect(shown(ours, name)).toEqual(shown(theirs, name))

    const below = (parent: CollectedSpan | undefined): readonly CollectedSpan[] =>
      ours.filter(({ parentSpanId }) => parentSpanId === parent?.spanId)
    const put = ours.findLast(({ name }) => name === 'etcdserverpb.KV/Put')
    const [propose, ...others] = below(put)
    expect([propose?.name, others]).toEqual(['propose', []])
    const parts = below(propose)
    expect(parts.map(({ name }) => name).sort()).toEqual(['apply', 'wal'])
    for (const part of parts) {
      expect(part.traceId).toBe(put?.traceId)
      expect(part.startNs).toBeGreaterThanOrEqual(put?.startNs ?? 0n)
      expect(part.endNs).toBeLessThanOrEqual(put?.endNs ?? 0n)
    }
    const range = ours.findLast(({ name }) => name === 'etcdserverpb.KV/Range')
    expect(below(range).map(({ name }) => name)).toEqual(['read index'])
  })
})
