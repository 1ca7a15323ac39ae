// Goal: with --pressure-compaction-retention, updates of several times the quota all succeed, also
// under an etcd leader, with authentication and with periodic compaction. Method: real processes
// with a small quota. PRESSURE_QUOTA_BYTES=64000000 PRESSURE_QUOTAS=10 runs the full size.
import { expect, onTestFinished, test } from 'vitest'
import { connect } from '../../../../src/client/simple-client.js'
import { MemberMetrics } from '../../../../src/diagnosis/member-metrics.js'
import { sampled } from '../../../support/sampled.js'
import { update } from '../../memory/support/update-load.js'
import { Cluster } from '../support/cluster.js'
import type { MemberKind, MemberOptions } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const QUOTA_BYTES = Number(process.env.PRESSURE_QUOTA_BYTES ?? 2_000_000)
const QUOTAS = Number(process.env.PRESSURE_QUOTAS ?? 2)
const VALUE_BYTES = 2000
/** The retained second then takes at most this fraction of the quota. */
const QUOTAS_PER_SECOND = 0.3
const OUR_FLAGS = ['--pressure-compaction-retention=1s', `--quota-backend-bytes=${QUOTA_BYTES}`]

async function adapt(plan: MemberOptions): Promise<MemberOptions> {
  return plan.kind === 'ours' ? { ...plan, constantFlags: OUR_FLAGS } : plan
}

describeWith(['daemon', 'etcd', 'etcdctl'], 'compaction under pressure', () => {
  test.each(sampled<MemberKind>(['ours', 'etcd']))('no write fails with a leader of the kind %s', {
    timeout: QUOTAS * 90_000,
  }, async (kind) => {
    const flags = ['--auto-compaction-retention=1h']
    const kinds: MemberKind[] = [kind, 'ours', 'ours']
    const cluster = await Cluster.start({ name: 'pressure-compaction', kinds, flags, adapt })
    onTestFinished(() => cluster.destroy())
    const [first] = cluster.members
    if (first === undefined) throw new Error('no member')
    await cluster.moveLeader(first)
    const root = { user: 'root', password: 'secret' }
    await cluster.ctl(['user', 'add', 'root:secret'])
    await cluster.ctl(['user', 'grant-role', 'root', 'root'])
    await cluster.ctl(['auth', 'enable'])
    const client = connect({ endpoints: [first.clientUrl], timeoutMs: 60_000, ...root })
    onTestFinished(() => client.close())
    await update(client, {
      putCount: (QUOTAS * QUOTA_BYTES) / VALUE_BYTES,
      putsPerTxn: Math.ceil(QUOTA_BYTES / 1_000_000),
      putsPerSecond: (QUOTAS_PER_SECOND * QUOTA_BYTES) / VALUE_BYTES,
      valueBytes: VALUE_BYTES,
      keyAt: (at) => `k${at % 100}`,
    })
    await cluster.ctl(['--user=root:secret', 'auth', 'disable'])
    expect((await cluster.hashes()).size).toBe(1)
    let count = 0
    for (const { clientUrl } of cluster.members) {
      const metrics = new MemberMetrics(await (await fetch(`${clientUrl}/metrics`)).text())
      count += metrics.value('etcd_server_pressure_compactions_total') ?? 0
    }
    expect(count).toBeGreaterThan(0)
    expect(cluster.logs(1_000_000)).toMatch(/compacted the oldest history.*"cause":"quota"/)
  })
})
