/**
 * Goal: v2 users and roles are managed and enforced as in etcd. Method: send the same sequence of
 * requests to the installed etcd with --enable-v2 and to our member, both new; status, headers and
 * bodies must be equal except for times, ids and addresses.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ask, type Seen, type Server, serverOf } from '../support/clients/v2-request.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'
import { AUTH_STEPS } from '../support/scenarios/v2-auth-steps.js'

describeWith(['daemon', 'etcd'], 'v2 users and roles compared with etcd', () => {
  const clusters: Cluster[] = []
  const servers: Server[] = []

  beforeAll(async () => {
    for (const kind of ['etcd', 'ours'] as const) {
      const flags = kind === 'etcd' ? ['--enable-v2'] : []
      const cluster = await Cluster.start({ name: `v2-auth-table-${kind}`, kinds: [kind], flags })
      clusters.push(cluster)
      for (const { clientUrl, options } of cluster.members)
        servers.push(await serverOf(clientUrl, options.peerUrl))
    }
  })
  afterAll(async () => {
    for (const cluster of clusters) await cluster.destroy()
  })

  test('has at least 200 requests', () => {
    expect(AUTH_STEPS.length).toBeGreaterThanOrEqual(200)
  })

  test('responds to every request in the table as etcd does', async () => {
    const [theirs, ours] = servers
    if (theirs === undefined || ours === undefined) throw new Error('both run')
    const differences: unknown[] = []
    for (const step of AUTH_STEPS) {
      const [expected, actual] = await Promise.all([ask(theirs, step), ask(ours, step)])
      if (comparable(expected) !== comparable(actual)) differences.push({ step, expected, actual })
    }
    expect(differences).toEqual([])
  })
})

const comparable = ({ headers, ...rest }: Seen): string =>
  JSON.stringify({ ...rest, headers: Object.entries(headers).sort(([a], [b]) => (a < b ? -1 : 1)) })
