// Goal: a token gives access to its own keys only, however the backing cluster interprets a path.
// Method: raw requests to `etcd discovery serve` backed by etcd 2.3, which serves an escaped `..`
// literally, and by 3.4, which redirects; then inspect the keys directly.
import type { ChildProcess } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { afterAll, expect, test } from 'vitest'
import { request } from '../support/clients/raw-http.js'
import { temporaryDirectory } from '../support/cluster.js'
import { endingOf, MemberProcess, OURS, spawnLogged } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const ESCAPES = ['..%2F..%2F..%2F', '%2E%2E%2F%2e%2e%2F%2E%2E%2F', '%2F..%2F..%2F..%2F..%2F']

describeWith(['daemon', 'etcd', 'etcd-2.3'], 'the discovery service', () => {
  const directory = temporaryDirectory('discovery-paths')
  const members: MemberProcess[] = []
  const services: ChildProcess[] = []
  afterAll(async () => {
    for (const service of services) service.kill('SIGTERM')
    await Promise.all([...services.map(endingOf), ...members.map((member) => member.kill())])
  })

  test.each([
    ['etcd-2.3', []],
    ['etcd', ['--enable-v2']],
  ] as const)('backed by %s confines requests to their token', async (kind, flags) => {
    const [clientUrl, peerUrl, port] = [
      `http://127.0.0.1:${await freePort()}`,
      `http://127.0.0.1:${await freePort()}`,
      await freePort(),
    ]
    const own = `${directory}/${kind}`
    mkdirSync(own)
    const initial = ['--initial-cluster', `keys=${peerUrl}`]
    const member = new MemberProcess({
      kind,
      name: 'keys',
      directory: own,
      clientUrl,
      peerUrl,
      flags: [...initial, ...flags],
    })
    members.push(member)
    member.start()
    const command = [
      ...OURS,
      'discovery',
      'serve',
      '--addr',
      `127.0.0.1:${port}`,
      '--etcd',
      clientUrl,
    ]
    services.push(spawnLogged(command, { log: `${own}/service.log`, cwd: own }))
    const service = `http://127.0.0.1:${port}`
    const url = await until('a token', async () => {
      const answer = await fetch(`${service}/new?size=3`)
      return answer.ok && (await answer.text())
    })
    const keys = `${clientUrl}/v2/keys`
    await fetch(`${keys}/secret`, { method: 'PUT', body: new URLSearchParams({ value: 'mine' }) })
    const token = new URL(url).pathname
    for (const method of ['GET', 'PUT', 'DELETE']) {
      for (const way of ESCAPES) {
        const answer = await request(service, `${token}/${way}secret?recursive=true`, { method })
        expect([method, way, answer.status]).toEqual([method, way, 404])
      }
      const { status } = await request(service, `${token}/_config%2Fsize`, { method })
      expect(status).toBe(method === 'GET' ? 200 : 405)
    }
    expect(await (await fetch(`${keys}/secret`)).text()).toContain('"value":"mine"')
    expect(await (await fetch(`${url}/_config/size`)).text()).toContain('"value":"3"')
  })
})
