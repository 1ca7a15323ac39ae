// Goal: `etcdctl member invite` prints a token once, and removes expired invites from the user
// list. Method: run the command on an in-memory member.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { EtcdClient } from '../../../src/client/client.js'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { inviteUser, readInviteToken } from '../../../src/core/auth/invite.js'
import { type LocalMember, startLocalMember } from '../../api/v3/local-member.js'
import { until } from '../../suites/interop/support/until.js'
import { RecordedConsole } from './recorded-console.js'

let local: LocalMember
beforeAll(async () => {
  local = await startLocalMember()
  await until('the member leads', () => local.member.isLeader)
})
afterAll(() => local.stop())

async function ctl(...words: readonly string[]): Promise<RecordedConsole & { code: number }> {
  const console = new RecordedConsole('')
  const code = await runEtcdctl(words, {
    console,
    environment: {},
    connect: (options) => new EtcdClient({ ...options, transport: local.channel }),
  })
  return Object.assign(console, { code })
}
const asRoot = (...words: readonly string[]) => ctl('--user', 'root:p', ...words)

test("prints only the token on standard output, and creates the invite's user", async () => {
  const unneeded = await ctl('member', 'invite')
  expect([unneeded.code, unneeded.stdout]).toEqual([1, ''])
  expect(unneeded.stderr).toContain('authentication is disabled, so a new member needs no invite')

  const old = inviteUser({ id: '0', expiresAtSeconds: 5, memberName: '' })
  for (const user of ['root:p', `${old}:p`]) await ctl('user', 'add', user)
  await ctl('user', 'grant-role', 'root', 'root')
  await ctl('auth', 'enable')
  const made = await asRoot('member', 'invite', 'm4', '--ttl', '5m')
  expect(made.stderr).toContain('admits the member m4, once, until')
  const login = readInviteToken(made.stdout)
  expect(made.stdout).toMatch(/^\S+\n$/)
  expect(made.stderr).toContain('admits the member m4, once, until')
  expect((await asRoot('user', 'list')).stdout).toBe(`${login?.user}\nroot\n`)

  const json = await asRoot('member', 'invite', '-w', 'json')
  expect(JSON.parse(json.stdout)).toMatchObject({ member: '' })
  expect(json.stderr).toBe('')
})

test('an out-of-range TTL and a second member name are rejected', async () => {
  expect((await asRoot('member', 'invite', '--ttl', '0s')).stderr).toContain('between 1s and 720h')
  expect((await asRoot('member', 'invite', 'a', 'b')).stderr).toContain('is for one member')
})
