// Goal: Python's etcd clients work with this server. Method: support/clients.py runs a
// python3-etcd3 session on three members, with Debian's python3, whose protobuf it was built for.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

/** Runs the session, and returns its standard output followed by its standard error. */
function session(clientUrl: string, name = 'clients.py'): Promise<string> {
  const { hostname, port } = new URL(clientUrl)
  const script = join(ROOT, 'test/suites/interop/support/clients', name)
  return new Promise((resolve) => {
    const options = { encoding: 'utf8', timeout: 120_000 } as const
    execFile('/usr/bin/python3', [script, hostname, port], options, (_error, stdout, stderr) =>
      resolve(`${stdout}${stderr}`),
    )
  })
}

describeWith(['daemon', 'etcdctl', 'python3-etcd3'], 'python3-etcd3', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'python', kinds: ['ours', 'ours', 'ours'] })
  })
  afterAll(() => cluster?.destroy())

  for (const role of sampled(['leader', 'follower'])) {
    test(`completes a realistic session through the ${role}`, async () => {
      const leader = await cluster.leader()
      const follower = cluster.members.find((member) => member !== leader)
      const member = role === 'leader' ? leader : follower
      const printed = await session(member?.clientUrl ?? '')
      expect(printed).toMatch(/^(?:ok .*\n)+done\n/)
      expect(printed).not.toContain('FAILED')
    })
  }
})

describeWith(['daemon', 'etcdctl', 'python3-etcd3gw'], 'etcd3gw, over the JSON gateway', () => {
  test('completes a session', async () => {
    const cluster = await Cluster.start({ name: 'etcd3gw', kinds: ['ours'] })
    const printed = await session(cluster.endpoints[0] ?? '', 'gateway_clients.py')
    await cluster.destroy()
    expect(printed).toMatch(/^(?:ok .*\n)+done\n$/)
  })
})
