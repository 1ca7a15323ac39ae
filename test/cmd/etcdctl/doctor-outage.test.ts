// Goal: in an outage, the diagnostic commands show what they can reach and claim nothing else.
// Method: clusters in this process, with stopped members, a learner and authentication.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { Etcd, TestCluster } from '../../../src/index.js'
import { RecordedConsole } from './recorded-console.js'

/** Commands are repeated until their output matches, so that short timeouts are safe under load. */
const POLL = { timeout: 50_000, interval: 100 }
const TEST = { timeout: 120_000 }
const TOP = 'top --cluster --once --interval 100ms'

async function ctl(line: string, endpoints: readonly string[]): Promise<string> {
  const console = new RecordedConsole()
  const environment = { ETCDCTL_ENDPOINTS: endpoints.join(',') }
  const code = await runEtcdctl(line.split(' '), { console, environment })
  return `${console.stdout}${console.stderr.replace(/^\{.*\n/gm, '')}exit ${code}`
}

describe('without a quorum', TEST, () => {
  let cluster: TestCluster
  let alive = ''
  beforeAll(async () => {
    cluster = await TestCluster.start({ size: 3 })
    alive = cluster.endpoints[0] ?? ''
    // The survivor must know the names and client URLs of the others.
    await vi.waitUntil(async () => (await ctl('get key', [alive])).endsWith('exit 0'), POLL)
    await Promise.all([cluster.stopMember(1), cluster.stopMember(2)])
  }, TEST.timeout)
  afterAll(() => cluster.stop(), TEST.timeout)

  test('top --cluster shows every member by name', async () => {
    await expect
      .poll(() => ctl(`${TOP} --command-timeout 500ms`, [alive]), POLL)
      .toMatch(
        /^3 members; no leader.*\nm0 +no leader.*\nm1 +down.*\nm2 +down.*not known.*exit 0$/s,
      )
  })

  test('endpoint status --cluster shows the survivor, and still fails', async () => {
    await expect
      .poll(() => ctl('endpoint status --cluster --command-timeout 300ms', [alive]), POLL)
      .toMatch(new RegExp(`^${alive}, .*may be outdated.*exit 1$`, 's'))
  })

  test('the hint after a timeout names only the endpoint that got the request', async () => {
    await expect
      .poll(() => ctl('put a b --command-timeout 300ms', cluster.endpoints), POLL)
      .toContain(`\n${alive} accepted the connection`)
  })

  test('after a restart, doctor and top show that the survivor waits for a quorum', async () => {
    await cluster.stopMember(0)
    // Completes when the cluster is stopped, which starts the other members.
    cluster.startMember(0).catch(() => undefined)
    await expect
      .poll(() => ctl('doctor --command-timeout 500ms', [alive]), POLL)
      .toMatch(
        /: it is waiting for a quorum\nTo recover, start the members that are down.*exit 6$/s,
      )
    await expect
      .poll(() => ctl(`${TOP} --command-timeout 500ms`, [alive]), POLL)
      .toMatch(/\n- +waiting for a quorum .*no endpoint reports its status/s)
  })
})

test('with authentication, a learner and a stopped member hide nothing', TEST, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'outage-'))
  const members: Etcd[] = []
  onTestFinished(async () => {
    await Promise.all(members.map((member) => member.stop()))
    rmSync(directory, { recursive: true })
  }, TEST.timeout)
  const peerUrl = (name: string): string => `unix://${join(directory, `${name}.sock`)}`
  const start = async (name: string, names: readonly string[]): Promise<Etcd> => {
    const member = await Etcd.start({
      name,
      dataDir: join(directory, name),
      unsafeNoFsync: true,
      bcryptCost: 4,
      listenClientUrls: ['http://127.0.0.1:0'],
      listenPeerUrls: [peerUrl(name)],
      initialCluster: names.map((one) => `${one}=${peerUrl(one)}`),
      initialClusterState: names.length === 1 ? 'new' : 'existing',
    })
    members.push(member)
    return member
  }
  const voter = [(await start('voter', ['voter'])).clientUrl]
  const slow = '--command-timeout 50s'
  await ctl(`member add copy --learner --peer-urls ${peerUrl('copy')} ${slow}`, voter)
  const learner = await start('copy', ['voter', 'copy'])
  for (const line of ['user add root:pw', 'user grant-role root root', 'auth enable'])
    expect(await ctl(`${line} ${slow}`, voter)).toMatch(/exit 0$/)
  await expect
    .poll(() => ctl(`${TOP} --user root:pw`, voter), POLL)
    .toMatch(/\ncopy +learner .* ms /)
  await learner.stop()
  await expect
    .poll(() => ctl('endpoint status --cluster --user root:pw --dial-timeout 500ms', voter), POLL)
    .toMatch(new RegExp(`^${voter}, .*Failed to get the status of endpoint.*exit 1$`, 's'))
})
