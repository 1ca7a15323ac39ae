// Goal: a mirror copies no lock key, prunes only its prefix, outlasts outages, and says where to
// resume. Method: the command runs in this process, between two in-process members.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { CommandFailure } from '../../../../src/cli/command-failure.js'
import { EtcdClient } from '../../../../src/client/client.js'
import { ClientError } from '../../../../src/client/client-error.js'
import { METHODS } from '../../../../src/client/methods.js'
import { outlastingOutages } from '../../../../src/cmd/etcdctl/commands/make-mirror/outlasting-outages.js'
import { runEtcdctl } from '../../../../src/cmd/etcdctl/program.js'
import { TestCluster } from '../../../../src/index.js'
import { startMember, type TestMember } from '../../../client/test-member.js'
import { RecordedConsole } from '../recorded-console.js'

let source: TestMember
let standby: TestMember
beforeAll(async () => {
  source = await startMember()
  standby = await startMember({ initialClusterToken: 'standby', maxTxnOps: 2 })
})
afterAll(() => Promise.all([source.stop(), standby.stop()]))

function start({ url }: Pick<TestMember, 'url'>, line: string) {
  const console = new RecordedConsole()
  const environment = { ETCDCTL_ENDPOINTS: url, ETCDCTL_COMMAND_TIMEOUT: '60s' }
  let interrupt = (): void => undefined
  const interrupted = new Promise<never>((_, reject) => {
    interrupt = () => reject(new CommandFailure('', 130))
  })
  interrupted.catch(() => undefined)
  const code = runEtcdctl(line.split(' '), { console, environment, interrupted })
  const stop = async (): Promise<void> => {
    interrupt()
    await code
  }
  onTestFinished(stop)
  return { console, code, stop }
}

async function ctl(member: Pick<TestMember, 'url'>, ...lines: string[]): Promise<string> {
  let printed = ''
  for (const line of lines) {
    const { console, code } = start(member, line)
    expect(await code, console.stderr).toBe(0)
    printed = console.stdout.trim().replace(/\s+/g, ' ')
  }
  return printed
}

const mirror = (flags: string) => start(source, `make-mirror ${flags} ${standby.url}`)
const copies = (prefix: string) => expect.poll(() => ctl(standby, `get --prefix ${prefix}`))
const grant = async (member: TestMember): Promise<string> =>
  (await ctl(member, 'lease grant 600')).split(' ')[1] ?? ''

test('lock keys are skipped in the first copy and afterwards, and other leased keys are not', async () => {
  const id = await grant(source)
  await ctl(source, `put a/first/${id} x --lease ${id}`, `put a/host up --lease ${id}`)
  mirror('--prefix a/')
  await copies('a/').toBe('a/host up')
  await ctl(source, `put a/second/${id} x --lease ${id}`, 'put a/last 1')
  await copies('a/').toBe('a/host up a/last 1')
})

test('--prune writes the difference, only under the destination prefix', async () => {
  const id = await grant(standby)
  await ctl(source, 'put b/changed new', 'put b/new 1', 'put b/same 1')
  await ctl(standby, 'put c 1', 'put c0 1', 'put c/ 1', 'put c/changed old', 'put c/gone 1')
  await ctl(standby, 'put b/gone 1', 'put c/same 1', `put c/leased 1 --lease ${id}`)
  mirror('--prefix b/ --dest-prefix c/ --prune')
  await copies('c').toBe('c 1 c/changed new c/leased 1 c/new 1 c/same 1 c0 1')
  expect(await ctl(standby, 'get --prefix b/')).toBe('b/gone 1')
  expect(await ctl(standby, 'get c/same -w json')).toContain('"version":1')
})

test.each([
  ['--prefix d/ --no-dest-prefix', 'would delete the source'],
  ['--prefix d/ --dest-prefix e/ --rev 2', 'cannot start at --rev'],
])('--prune is rejected with %s', async (flags, text) => {
  await ctl(source, 'put d/key 1')
  const { console, code } = start(source, `make-mirror --prune ${flags} ${source.url}`)
  expect([await code, console.stderr]).toEqual([128, expect.stringContaining(text)])
  expect(await ctl(source, 'get d/key')).toBe('d/key 1')
})

test('a mirror resumes at the revision that it logged, until that is compacted', async () => {
  await ctl(source, 'put f/1 1', 'put f/2 1', 'put f/3 1')
  const first = mirror('--prefix f/')
  await copies('f/').toBe('f/1 1 f/2 1 f/3 1')
  await ctl(source, 'put f/4 1')
  await copies('f/4').toBe('f/4 1')
  await first.stop()
  const logged = (): string[] => first.console.stderr.match(/--rev \d+/g) ?? []
  await expect.poll(logged).toHaveLength(2)
  const flags = `--prefix f/ ${logged()[1]}`
  // This revision has more operations than the standby admits in a transaction.
  await ctl(source, 'del --prefix f/', 'put f/5 1')
  const second = mirror(flags)
  await copies('f/').toBe('f/5 1')
  await second.stop()
  expect(first.console.stdout).toMatch(/^(\d+\n)*$/)

  const [, revision] = /"revision":(\d+)/.exec(await ctl(source, 'put f/6 1 -w json')) ?? []
  await ctl(source, `compaction ${revision}`)
  const { console, code } = mirror(flags)
  expect(await code).toBe(1)
  expect(console.stderr).toMatch(
    /--prune and without --rev.* deletes .*\nError: .* has been compacted\n$/,
  )
})

test('a mirror outlasts a restart of either side', async () => {
  await ctl(source, 'put g/1 1')
  mirror('--prefix g/')
  await copies('g/').toBe('g/1 1')
  await standby.restart(async () => void (await ctl(source, 'put g/2 1')))
  await source.restart()
  await ctl(source, 'del g/1')
  await copies('g/').toBe('g/2 1')
})

test('a mirror resumes from a member that has lost its quorum', async () => {
  const cluster = await TestCluster.start({ size: 2 })
  onTestFinished(() => cluster.stop())
  const survivor = { url: cluster.endpoints[0] ?? '' }
  await ctl(survivor, 'put i/1 1')
  await cluster.stopMember(1)
  await expect.poll(() => ctl(survivor, 'endpoint status -w fields')).toContain('"Leader" : 0 ')
  start(survivor, `make-mirror --prefix i/ --rev 2 ${standby.url}`)
  await copies('i/').toBe('i/1 1')
})

test.each([
  [14, 'error reading from server: EOF', 2],
  [8, 'etcdserver: too many requests', 1],
  [14, 'etcdserver: rpc not supported for learner', 1],
  [7, 'etcdserver: permission denied', 1],
] as const)('a write that fails with status %d and "%s" is sent %d times', async (status, message, count) => {
  const client = new EtcdClient({ endpoints: [standby.url] })
  onTestFinished(() => client.close())
  let sent = 0
  const call: EtcdClient['call'] = (...given) =>
    sent++ === 0 ? Promise.reject(new ClientError({ status, message })) : client.call(...given)
  await Promise.allSettled([
    outlastingOutages({ call }).call(METHODS.put, { key: Buffer.from('h') }),
  ])
  expect(sent).toBe(count)
})
