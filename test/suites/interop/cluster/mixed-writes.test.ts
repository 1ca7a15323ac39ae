// Goal: etcd members and ours have the same data after any client operations. Method: two of our
// members with one of each etcd version, and the reverse in a long run; random writes, deletions,
// transactions, leases and compactions go through all members at once, and hashes are compared
// after each round. MIXED_ROUNDS sets the number of 5 s rounds in a long run.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connect, type SimpleClient } from '../../../../src/client/index.js'
import { sampled } from '../../../support/sampled.js'
import { createRandom, type Random } from '../../crash/random.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { IS_LONG, onlyLong } from '../support/long-run.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const KINDS = ['etcd', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7'] as const
const ROUNDS = IS_LONG ? Number(process.env.MIXED_ROUNDS ?? 12) : 2
const ROUND_MS = IS_LONG ? 5000 : 1000
/** Few keys, so that most are deleted often and compactions hit tombstones. */
const KEYS = 40

/** One random change. */
async function change(client: SimpleClient, random: Random): Promise<void> {
  const key = `key/${random(KEYS)}`
  const other = `key/${random(KEYS)}`
  const value = `${random(1_000_000)}`
  switch (random(8)) {
    case 0:
      await client.delete(key)
      break
    case 1:
      await client.delete({ prefix: key })
      break
    case 2:
      await client.txn({
        if: [{ key, exists: true }],
        do: [{ delete: key }, { put: `${other}/txn`, value }],
        else: [{ put: key, value }],
      })
      break
    case 3: {
      const lease = await client.lease(60)
      await client.put(key, value, { lease })
      await lease.revoke()
      break
    }
    default:
      await client.put(key, value)
  }
}

for (const [kind, kinds, title] of sampled(KINDS, 2).flatMap((kind) => [
  [kind, ['ours', 'ours', kind], `two of ours and one of ${kind}`] as const,
  ...onlyLong([kind, ['ours', kind, kind], `one of ours and two of ${kind}`] as const),
]))
  describeWith(['daemon', 'etcdctl', kind], title, () => {
    let cluster: Cluster
    let clients: readonly SimpleClient[] = []
    logsOnFailure(() => cluster)

    beforeAll(async () => {
      cluster = await Cluster.start({ name: 'mixed-writes', kinds })
      const { members } = cluster
      clients = members.map(({ clientUrl }) => connect({ endpoints: clientUrl, timeoutMs: 30_000 }))
    })
    afterAll(async () => {
      for (const client of clients) await client.close()
      await cluster?.destroy()
    })

    test('have the same data after each round of writes', {
      timeout: 60_000 + ROUNDS * 60_000,
    }, async () => {
      const random = createRandom(Date.now())
      let compacted = 0
      for (let round = 0; round < ROUNDS; round += 1) {
        const untilMs = Date.now() + ROUND_MS
        const write = async (client: SimpleClient): Promise<void> => {
          while (Date.now() < untilMs) await change(client, random)
        }
        await Promise.all(clients.map(write))
        await clients[0]?.put('round', `${round}`)
        expect([...(await cluster.hashes())]).toHaveLength(1)
        const [{ revision = 0 } = {}] = await cluster.status()
        expect(revision).toBeGreaterThan(compacted)
        // The last round compacts the whole history.
        compacted = round === ROUNDS - 1 ? revision : compacted + 1 + random(revision - compacted)
        await cluster.ctl(['compaction', String(compacted)])
        // etcd 3.4 rejects HashKV at the compacted revision. A member that has this write has also
        // applied the compaction.
        await clients[0]?.put('compacted', `${compacted}`)
        expect([...(await cluster.hashes())]).toHaveLength(1)
      }
    })

    test('accept a v2 write only if every member can apply it', async () => {
      const url = `${cluster.members[0]?.clientUrl}/v2/keys/a`
      await until('the cluster has its version', async () => {
        const response = await fetch(`${cluster.members[0]?.clientUrl}/version`)
        return (await response.text()).includes(
          `"etcdcluster":"${kind.slice('etcd-'.length) || '3.4'}`,
        )
      })
      const response = await fetch(url, { method: 'PUT' })
      const isRejected = (await response.text()).includes('members of etcd 3.6 or later')
      expect([response.status, isRejected]).toEqual(
        /3\.[67]/.test(kind) ? [500, true] : [201, false],
      )
    })
  })
