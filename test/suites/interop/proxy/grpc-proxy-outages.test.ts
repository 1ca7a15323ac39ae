// Goal: gRPC proxy clients lose no event or lease while members are killed under load. Method: kill
// each of three members, ours or etcd 3.7, and compare what many clients saw with the cluster's
// history.
import { afterEach, expect, test } from 'vitest'
import { connect, type SimpleClient } from '../../../../src/client/simple-client.js'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { freePort } from '../support/ports.js'
import { ProxyProcess } from '../support/proxy-process.js'
import { describeWith } from '../support/requirements.js'
import { pause, until } from '../support/until.js'

const CLIENTS = 10
/** The pause between writes during each outage. */
const PAUSE_MS = 20
const END = 'the end'

const ends: (() => Promise<unknown>)[] = []
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end()
})

/** Revision and value of each change of a prefix from a revision on, until the last one. */
async function historyOf(client: SimpleClient, fromRevision: number): Promise<readonly string[]> {
  const seen: string[] = []
  for await (const { revision, value } of client.watch({ prefix: 'load/' }, { fromRevision })) {
    seen.push(`${revision} ${value}`)
    if (value === END) break
  }
  return seen
}

for (const kind of sampled(['ours', 'etcd-3.7'])) {
  describeWith(
    ['daemon', 'etcdctl', kind === 'ours' ? 'daemon' : kind],
    `a gRPC proxy for a cluster of ${kind}`,
    () => {
      test('watches and leases of many clients survive the loss of each member', async () => {
        const cluster = await Cluster.start({ name: 'proxy-outages', kinds: [kind, kind, kind] })
        ends.push(() => cluster.destroy())
        const address = `127.0.0.1:${await freePort()}`
        const endpoints = cluster.endpoints.map((url) => new URL(url).host).join(',')
        const args = ['grpc-proxy', 'start', '--endpoints', endpoints, '--listen-addr', address]
        const proxy = new ProxyProcess({
          kind: 'ours',
          name: 'proxy',
          directory: cluster.directory,
          args,
        })
        ends.push(() => proxy.stop())
        await proxy.startUntil('started gRPC proxy')
        const clientOf = (to: readonly string[]): SimpleClient => {
          const client = connect({ endpoints: to, timeoutMs: 5000 })
          ends.push(() => client.close())
          return client
        }

        const direct = clientOf(cluster.endpoints)
        const first = await direct.put('load/0', 'first')
        const clients = Array.from({ length: CLIENTS }, () => clientOf([address]))
        const histories = clients.map((client) => historyOf(client, first))
        const leases = await Promise.all(clients.map((client) => client.lease(15)))
        let isOver = false
        let written = 0
        const write = async (client: SimpleClient): Promise<void> => {
          for (; !isOver; await pause(PAUSE_MS)) {
            written += 1
            // A failed write may still have been applied; the history decides.
            await client.put(`load/${written % 7}`, String(written)).catch(() => undefined)
          }
        }
        const writing = Promise.all([write(direct), ...clients.slice(0, 3).map(write)])
        for (const member of cluster.members) {
          await member.kill()
          const before = written
          await until('writes continue', () => written > before + 50)
          member.start()
          await cluster.healthy()
        }
        isOver = true
        await writing
        await direct.put('load/0', END)
        const expected = await historyOf(direct, first)
        expect(expected.length).toBeGreaterThan(150)
        for (const history of await Promise.all(histories)) expect(history).toEqual(expected)
        for (const lease of leases) expect(lease.lost.aborted).toBe(false)
      })
    },
  )
}
