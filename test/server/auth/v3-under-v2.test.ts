// Goal: while only v2 authentication is enabled, a v3 client cannot reach the v2 data through a new
// member or a v3 user, and a v2 root user can still do both. Method: members in this process.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { errors } from '../../../src/base/errors.js'
import { Etcd, type EtcdOptions } from '../../../src/server/etcd.js'
import { Operator } from '../../cmd/etcdctl/pasted-command.js'

const ANY = ['http://127.0.0.1:0']
const DENIED = { code: 1, stderr: expect.stringContaining(errors.V2_ROOT_NEEDED.message) }
let directory = ''
let etcd: Etcd

const start = (name: string, options: EtcdOptions = {}): Promise<Etcd> =>
  Etcd.start({
    ...{ name, dataDir: join(directory, name), bcryptCost: 4 },
    ...{ listenClientUrls: ANY, listenPeerUrls: ANY, ...options },
  })
const ctl = (user: string, command: string) =>
  new Operator(['--endpoints', etcd.clientUrl, `--user=${user}`]).ctl(...command.split(' '))

async function putV2(path: string, body?: object): Promise<void> {
  const init = { method: 'PUT', ...(body && { body: JSON.stringify(body) }) }
  const response = await fetch(`${etcd.clientUrl}/v2/${path}`, init)
  expect(response.ok, await response.text()).toBe(true)
}

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'v3-under-v2-'))
  etcd = await start('first')
  await putV2('keys/secret?value=hidden')
  for (const user of ['root', 'ann']) await putV2(`auth/users/${user}`, { user, password: 'v2' })
  await putV2('auth/enable')
})
afterEach(async () => {
  await etcd.stop()
  rmSync(directory, { recursive: true, force: true })
})

test('changes of members, throttles and v3 users need a v2 root user', async () => {
  const expectGuarded = async (command: string): Promise<string> => {
    for (const user of ['', 'ann:v2'])
      expect(await ctl(user, command), command).toMatchObject(DENIED)
    const run = await ctl('root:v2', command)
    expect(run, command).toMatchObject({ code: 0, stderr: '' })
    return run.stdout
  }
  const added = await expectGuarded('member add b --learner --peer-urls=http://127.0.0.1:1')
  const id = /Member +(\w+) added/.exec(added)?.[1]
  await expectGuarded(`member update ${id} --peer-urls=http://127.0.0.1:2`)
  await expectGuarded(`member remove ${id}`)
  await expectGuarded('clients throttle host 127.0.0.1 --calls-per-second=1000')
  await expectGuarded('clients unthrottle host 127.0.0.1')
  await expectGuarded('user add ops --no-password')
  await expectGuarded('user add root --new-user-password=v3')
  await expectGuarded('user grant-role root root')
  const change = { method: 'POST', body: JSON.stringify({ name: 'root', password: 'mine' }) }
  expect((await fetch(`${etcd.clientUrl}/v3/auth/user/changepw`, change)).status).toBe(403)
  expect(await ctl('root:wrong', 'auth enable')).toMatchObject(DENIED)
  expect(await ctl('', 'put open yes')).toMatchObject({ code: 0 })
  await expectGuarded('auth enable')
  expect(await ctl('root:v3', 'user add later --no-password')).toMatchObject({ code: 0 })
})

test('a member joins only with a v2 root user', async () => {
  const join = [etcd.clientUrl]
  await expect(start('second', { join })).rejects.toThrow('--join-password of a v2 user')
  const second = await start('second', { join, joinUser: 'root', joinPassword: 'v2' })
  onTestFinished(() => second.stop())
  const headers = { authorization: `Basic ${btoa('root:v2')}` }
  const response = await fetch(`${second.clientUrl}/v2/keys/secret?quorum=true`, { headers })
  expect(await response.text()).toContain('hidden')
})
