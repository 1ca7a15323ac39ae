// Goal: the remedy of each finding of `etcdctl doctor` works. Method: cause the problem on a member in this process, paste the
// suggested commands, and run `doctor` again. Findings that need several members are in test/suites/interop/commands.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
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

const POLLING = { timeout: 60_000, interval: 100 }
const found = (operator: Operator, pattern: RegExp) =>
  vi.waitUntil(() => operator.finding(pattern), POLLING)
const gone = (operator: Operator, pattern: RegExp) =>
  vi.waitUntil(async () => (await operator.finding(pattern)) === undefined, POLLING)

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

  test('with an alarm that only needs disarming keeps its history', async () => {
    const { client, operator } = await started(QUOTA)
    for (const key of keys(6, () => 'k')) await client.put(key, VALUE)
    await expect(client.put('k', VALUE.repeat(3))).rejects.toThrow('database space exceeded')
    await client.delete('none')
    expect((await operator.fix(/NOSPACE/)).commands).toEqual([expect.stringMatching(/disarm$/)])
    await client.put('k', 'small')
    expect((await operator.ctl('get', 'k', '--rev', '2', '--keys-only')).code).toBe(0)
  })

  const RETAINED = { pressureCompactionRetention: '1h' }
  /** A test cannot wait for the five minutes that doctor suggests. */
  const BRIEF = { pressureCompactionRetention: '1s' }
  const DOUBLED = { quotaBackendBytes: 8_000_000 }

  test.each([
    ['restart all members with --quota-backend-bytes 8000000', 7, {}, DOUBLED],
    ['start all members with --pressure-compaction-retention', 1, {}, BRIEF],
    ['lower --pressure-compaction-retention', 1, RETAINED, BRIEF],
  ])('keeps its recent history with the advice: %s', async (advice, keyCount, before, after) => {
    const options = { ...QUOTA, unsafeNoFsync: true, ...before }
    const member = await startMember(options)
    onTestFinished(() => member.stop())
    const operator = new Operator(['--endpoints', member.url])
    for (const key of keys(8, (at) => `k${at % keyCount}`)) await operator.ctl('put', key, VALUE)
    // Until the member has next checked its history, the advice is to run doctor again.
    await expect.poll(async () => (await found(operator, /NOSPACE/)).remedy).toContain(advice)
    Object.assign(options, after)
    await member.restart()
    await found(operator, /There is space again/)
    await operator.fix(/NOSPACE/)
    expect((await operator.ctl('get', 'k0', '--rev', '6', '--keys-only')).code).toBe(0)
    expect((await operator.ctl('put', 'k', VALUE)).code).toBe(0)
  })

  /** Fills a member with long keys until it raises the alarm, and deletes them all at once. */
  async function emptied(options: EtcdOptions) {
    const parts = await started({ ...QUOTA, ...options })
    const fill = async () => {
      for (const key of keys(50, (at) => `/old/${at}`.padEnd(90_000, 'k')))
        await parts.client.put(key, 'x'.repeat(10_000))
    }
    await expect(fill()).rejects.toThrow('database space exceeded')
    await parts.operator.ctl('del', '--prefix', '/old/')
    return parts
  }

  test('with the tombstones of one deletion is emptied in two steps', async () => {
    const { client, operator } = await emptied({})
    await operator.fix(/NOSPACE/)
    await operator.fix(/probably tombstones/)
    expect(await operator.finding(/of its quota/)).toBeUndefined()
    await client.put('k', VALUE)
  })

  test('with tombstones and without headroom is disarmed before the write', async () => {
    const { client, operator } = await emptied({})
    const { header } = JSON.parse((await operator.ctl('get', 'k', '-w', 'json')).stdout)
    await operator.ctl('compaction', String(header.revision), '--physical')
    await operator.fix(/NOSPACE.*probably tombstones/)
    await client.put('k', VALUE)
  })

  describe('with --pressure-compaction-retention', () => {
    test('blames live keys only until they are deleted', async () => {
      const { client, operator } = await started({ ...QUOTA, ...RETAINED })
      for (const key of keys(7, (at) => `/big/${at}`)) await client.put(key, VALUE)
      await expect(client.put('k', VALUE)).rejects.toThrow('database space exceeded')
      await found(operator, /NOSPACE.*Live keys take the space.*can free little/)
      await operator.ctl('del', '--prefix', '/big/')
      await found(operator, /Old revisions take about 3.*keeps the remaining history/)
      await operator.fix(/NOSPACE/)
      await client.put('k', VALUE)
    })

    test('keeps young history while writes succeed', async () => {
      const { client, operator } = await started({ ...QUOTA, ...RETAINED })
      for (const key of keys(7, () => 'k')) await client.put(key, VALUE)
      const { commands = [], remedy } = await found(operator, /keeps the remaining history/)
      expect([commands, remedy]).toEqual([[], expect.stringMatching(/^wait until/)])
    })

    test('and --auto-disarm-nospace recovers by itself from a deletion of all keys', async () => {
      const flags = { ...BRIEF, autoDisarmNospace: true }
      const { client, operator } = await emptied(flags)
      await gone(operator, /NOSPACE/)
      await client.put('k', 'small')
      await gone(operator, /of its quota/)
    })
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

test('with authentication enabled, tenants are checked', async () => {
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
    stderr: '',
  })
  const root = new Operator(['--endpoints', member.url, '--user', 'root:secret'])
  expect(await root.finding(/are rejected/)).toMatchObject({ about: 'tenant team' })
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
