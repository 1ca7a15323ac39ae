// Goal: the remedy of each finding of `etcdctl doctor` works. Method: cause the problem on a member in this process, paste the
// suggested commands, and run `doctor` again. Findings that need several members are in test/interop/commands.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { EtcdOptions } from '../../../src/server/etcd.js'
import { startMember } from '../../client/test-member.js'
import { type Issued, issue } from '../../platform/tls/issuer.js'
import { Operator } from './pasted-command.js'

async function started(options: EtcdOptions = {}) {
  const member = await startMember({ unsafeNoFsync: true, ...options })
  onTestFinished(() => member.stop())
  return {
    member,
    client: member.etcd().client(),
    operator: new Operator(['--endpoints', member.url]),
  }
}

describe('a full backend', () => {
  const QUOTA = { quotaBackendBytes: 4_000_000 }
  const VALUE = 'x'.repeat(500_000)
  const keys = (count: number, key: (at: number) => string) =>
    Array.from({ length: count }, (_, at) => key(at))

  test('with old revisions is compacted, and no live key is blamed', async () => {
    const { client, operator } = await started(QUOTA)
    await client.put('/innocent/config/a', 'small')
    for (const key of keys(6, () => '/hot/x')) await client.put(key, VALUE)
    await client.put('/hot/x', 'small')
    const { what, commands } = await operator.fix(/of its quota/)
    expect(commands).toEqual([expect.stringMatching(/ compaction /)])
    expect(what).toContain('Old revisions take about 3.')
    expect(what).not.toContain('/innocent')
  })

  test('names the tenants with the most data, including history', async () => {
    const { client, operator } = await started(QUOTA)
    for (const name of ['big', 'hot', 'none'])
      await operator.ctl('tenant', 'add', name, '--prefix', `/${name}/`)
    for (const key of ['/big/1', '/big/2', ...keys(4, () => '/hot/x')]) await client.put(key, VALUE)
    expect((await operator.finding(/of its quota/))?.what).toMatch(
      /most data: hot \(2.0 MB, including 1.5 MB of history\) and big \(1.0 MB\)\.$/,
    )
  })

  test('with the NOSPACE alarm accepts writes again', async () => {
    const { client, operator } = await started(QUOTA)
    const fill = async () => {
      for (const key of keys(9, () => 'k')) await client.put(key, VALUE)
    }
    await expect(fill()).rejects.toThrow('database space exceeded')
    // The alarm is proposed before this deletion.
    await client.delete('none')
    expect(await operator.fix(/NOSPACE/)).toMatchObject({ severity: 'broken' })
    await client.put('k', VALUE)
  })

  test('with live keys names their prefix, and needs no defragmentation after they are gone', async () => {
    const { client, operator } = await started(QUOTA)
    const prefix = "-it's \x1b[8m/big/"
    for (const key of keys(6, (at) => `${prefix}${at}`)) await client.put(key, VALUE)
    const { commands: [list = ''] = [], what } = (await operator.finding(/Live keys/)) ?? {}
    expect(what).toContain("$'-it\\047s \\033[8m/big/' (6 keys")
    expect(await operator.paste(list)).toContain(`${prefix}5\n`)
    await operator.ctl('del', '--prefix', '--', prefix)
    await operator.ctl('compaction', '8', '--physical')
    expect(await operator.finding(/of its quota/)).toBeUndefined()
  })
})

test.each([
  ['--max-keys', '1', /writes that add keys are rejected/],
  ['--max-bytes', '1000', /writes that add data are rejected, most recently/],
  ['--max-history-bytes', '500', /history limit of 500 B. Its puts are rejected/],
])('a tenant at its limit %s can write again', async (flag, limit, pattern) => {
  const { client, operator } = await started()
  await operator.ctl('tenant', 'add', 'team', '--prefix', '/team/', flag, limit)
  expect(await operator.finding(/limit/)).toBeUndefined()
  await client.put('/team/a', 'x'.repeat(600))
  await client.put('/team/a', 'x'.repeat(500))
  await expect(client.put('/team/b', 'x'.repeat(600))).rejects.toThrow('reached its limit')
  expect(await operator.fix(pattern)).toMatchObject({ severity: 'broken', about: 'tenant team' })
  await client.put('/team/b', 'x'.repeat(600))
})

test('with authentication enabled, tenants are checked and the open v2 API is reported', async () => {
  const { client, member, operator } = await started({ bcryptCost: 4 })
  await operator.ctl('tenant', 'add', 'team', '--prefix', '/team/', '--max-keys', '1')
  await client.put('/team/a', 'x')
  await expect(client.put('/team/b', 'x')).rejects.toThrow('reached its limit')
  await operator.ctl('user', 'add', 'root:secret')
  await operator.ctl('role', 'add', 'root')
  await operator.ctl('user', 'grant-role', 'root', 'root')
  expect(await operator.ctl('auth', 'enable')).toMatchObject({
    code: 0,
    stdout: 'Authentication Enabled\n',
    stderr: expect.stringMatching(/^Warning: .*--enable-v2=false.*enable-v2: false.*\n$/),
  })
  const root = new Operator(['--endpoints', member.url, '--user', 'root:secret'])
  expect(await root.finding(/are rejected/)).toMatchObject({ about: 'tenant team' })
  expect(await root.finding(/v2 API/)).toMatchObject({ severity: 'advice' })
  expect((await root.ctl('doctor')).stderr).toBe('')
})

test('a member that never started is removed, although ETCDCTL_ENDPOINTS has a dead endpoint', async () => {
  const { member } = await started()
  const operator = new Operator([], { ETCDCTL_ENDPOINTS: `${member.url},http://127.0.0.1:1` })
  const add = ['member', 'add', 'm1', '--learner', '--peer-urls', 'http://127.0.0.1:1']
  await new Operator(['--endpoints', member.url]).ctl(...add)
  await operator.fix(/never started/)
})

test('commands name the user, but never the password', async () => {
  const { member, operator } = await started({ bcryptCost: 4 })
  await operator.ctl('member', 'add', 'm1', '--learner', '--peer-urls', 'http://127.0.0.1:1')
  await operator.ctl('user', 'add', 'root:secret')
  await operator.ctl('role', 'add', 'root')
  await operator.ctl('user', 'grant-role', 'root', 'root')
  await operator.ctl('auth', 'enable')
  const flagged = new Operator(['--endpoints', member.url, '--user', 'root:secret'])
  expect((await flagged.ctl('doctor')).stdout).toMatch(/ --user root member remove \w+\n/)
  await new Operator(['--endpoints', member.url], { ETCDCTL_USER: 'root:secret' }).fix(
    /never started/,
  )
})

test('endpoints of two clusters are a split brain; two addresses of one member are not', async () => {
  const [one, other] = [
    await started(),
    await started({ name: 'other', initialClusterToken: 'other' }),
  ]
  const both = new Operator(['--endpoints', `${one.member.url},${other.member.url}`])
  const { code, stdout } = await both.ctl('doctor')
  expect(code).toBe(6)
  expect(stdout).toMatch(/BROKEN {2}cluster: Split brain: .* m0 at .* other at /)
  const aliases = `${one.member.url},${new URL(one.member.url).host}`
  expect(await new Operator(['--endpoints', aliases]).finding(/Split brain/)).toBeUndefined()
})

test('expiring certificates and CAs are reported until their files are replaced', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'doctor tls-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const [caFile, certFile, keyFile] = [
    join(directory, 'ca.pem'),
    join(directory, 'cert.pem'),
    join(directory, 'key.pem'),
  ]
  const install = async (ca: Issued, days: number): Promise<void> => {
    const own = await issue('member', { days: [-1, days] }, ca)
    writeFileSync(certFile, own.cert)
    writeFileSync(keyFile, own.key)
  }
  const oldCa = await issue('old', { authority: true, days: [-1, 2.5] })
  const newCa = await issue('new', { authority: true, days: [-1, 365] })
  writeFileSync(caFile, oldCa.cert + newCa.cert)
  await install(oldCa, 20)
  const { member } = await started({
    listenClientUrls: ['https://127.0.0.1:0'],
    certFile,
    keyFile,
    trustedCaFile: caFile,
  })
  const operator = new Operator([
    '--endpoints',
    member.url,
    '--cacert',
    caFile,
    '--cert',
    certFile,
    '--key',
    keyFile,
  ])
  const { code, stdout } = await operator.ctl('doctor')
  expect(code).toBe(6)
  expect(
    stdout.match(/DANGER {2}m0: The CA certificate for client connections expires in 2 days/g),
  ).toHaveLength(1)
  expect(stdout).toContain('ADVICE  m0: Its server certificate expires in 19 days')
  expect(stdout).toContain('ADVICE  etcdctl: The client certificate')
  // The old CA stays in the file, as it does during a rotation.
  await install(newCa, 90)
  expect(await operator.finding(/certificate/)).toBeUndefined()
  await operator.ctl('member', 'add', 'm1', '--learner', '--peer-urls', 'http://127.0.0.1:1')
  await operator.fix(/never started/)
})
