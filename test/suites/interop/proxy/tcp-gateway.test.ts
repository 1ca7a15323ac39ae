// Goal: `etcd gateway` forwards any client to a cluster while members fail and return. Method:
// etcdctl through our gateway and etcd's to three of our members, one of which is killed and
// restarted. Output is compared with the installed etcd.
import { spawnSync } from 'node:child_process'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { etcdctl } from '../support/etcdctl.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { ETCD, OURS } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { ProxyProcess } from '../support/proxy-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

describeWith(['etcd', 'daemon'], 'the output of etcd gateway', () => {
  const run = (command: readonly string[], args: readonly string[]) => {
    const [program = '', ...rest] = command
    const { stdout, stderr, status } = spawnSync(program, [...rest, ...args], { encoding: 'utf8' })
    // Descriptions are our own, and log lines are compared elsewhere.
    const plain = (text: string): string =>
      text.replace(/^(\s+(?:-h, )?--\S+ ?\w*?)\s{2,}[^(\n]*?( \(default .*\))?$/gm, '$1$2')
    const said = plain(stderr).replace(/^\{"level":.*\n/gm, '')
    return { stdout: plain(stdout), stderr: said, status }
  }

  test.each(
    [
      [],
      ['foo'],
      ['-h'],
      ['--foo'],
      ['start', '--help'],
      ['--endpoints', 'x', 'start', '--help'],
      ['--endpoints=x', 'start', '--nope'],
      ['--endpoints', 'start', '--help'],
      ['--help', 'start'],
      ['--help', 'x', 'start'],
      ['-h', 'x', 'start'],
      ['start', '--foo'],
      ['start', '-x'],
      ['start', '-endpoints=a'],
      ['start', '--listen-addr'],
      ['start', '--retry-delay=x'],
      ['start', '--insecure-discovery=x'],
      ['start', '--endpoints='],
      ['start', '--endpoints', '::1'],
      ['start', '--listen-addr', 'nowhere'],
      ['start', '--listen-addr', '127.0.0.1:2379'],
      ['start', '--listen-addr', ':2379'],
    ].map((args) => ({ args })),
  )('$args', ({ args }) => {
    const words = ['gateway', ...args]
    expect(run(OURS, words)).toEqual(run([ETCD], words))
  })
})

describeWith(['etcd', 'etcdctl', 'daemon'], 'etcd gateway', () => {
  let cluster: Cluster
  const gateways: ProxyProcess[] = []
  const addresses: string[] = []
  logsOnFailure(() => cluster)

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'gateway', kinds: ['ours', 'ours', 'ours'] })
    for (const kind of ['etcd', 'ours'] as const) {
      const address = `127.0.0.1:${await freePort()}`
      const gateway = new ProxyProcess({
        kind,
        name: `${kind}-gateway`,
        directory: cluster.directory,
        args: [
          ...['gateway', 'start', '--listen-addr', address, '--retry-delay', '300ms'],
          ...['--endpoints', cluster.endpoints.join(',')],
        ],
      })
      gateways.push(gateway)
      addresses.push(address)
      await gateway.startUntil('ready to proxy client requests')
    }
  })
  afterAll(async () => {
    await Promise.all(gateways.map((gateway) => gateway.stop()))
    await cluster?.destroy()
  })

  const through = (args: readonly string[]) =>
    Promise.all(addresses.map((address) => etcdctl({ endpoints: [address], args })))

  test('serves clients, and spreads them over the members', async () => {
    const [theirs, ours] = await through(['put', 'a', '1'])
    expect(ours).toEqual(theirs)
    const seen = new Set<string>()
    for (let round = 0; round < 3; round++) {
      const [, status] = await through(['endpoint', 'status', '-w', 'json'])
      seen.add(/"member_id":(\d+)/.exec(status?.stdout ?? '')?.[1] ?? '')
    }
    // The number of connections per command depends on the client.
    expect(seen.size).toBeGreaterThan(1)
  })

  test('deactivates a killed member, and reactivates it after a restart', async () => {
    const [member] = cluster.members
    await member?.kill()
    const [, gateway] = gateways
    for (let round = 0; round < 4; round++) {
      const results = await through(['get', 'a', '--consistency', 's'])
      for (const result of results) expect(result.stdout).toBe('a\n1\n')
    }
    expect(gateway?.log()).toContain('deactivated endpoint')
    member?.start()
    await until('it is active again', () => gateway?.log().includes('"msg":"activated"') === true)
    await cluster.healthy()
    await through(['get', 'a'])
  })

  test("exits on SIGTERM as etcd's does", async () => {
    const endings = await Promise.all(gateways.map((gateway) => gateway.stop()))
    expect(endings.map((ending) => [ending?.code, ending?.signal])).toEqual([
      [null, 'SIGTERM'],
      [null, 'SIGTERM'],
    ])
  })
})
