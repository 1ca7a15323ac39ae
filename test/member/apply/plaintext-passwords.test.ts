// Goal: a plaintext password in an etcd 3.4 entry is hashed before the entry is applied, and later
// entries wait. Method: give an in-memory member the entries that 3.4 writes.
import { compareSync } from 'bcryptjs'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { term } from '../../../src/base/ids.js'
import { Entry, Message } from '../../../src/wire/raftpb.js'
import { type LocalMember, startLocalMember } from '../../api/v3/local-member.js'
import { until } from '../../suites/interop/support/until.js'

let local: LocalMember
beforeEach(async () => {
  local = await startLocalMember()
  await until('the member leads', () => local.member.isLeader)
})
afterEach(() => local.stop())

/** What etcd 3.4.23 logs for `user add ann:secret` and `role add r`. */
const ADD_USER = 'a2060b0886b6e2aaf8d1e8c58601e2440f0a03616e6e12067365637265741a00'
const ADD_ROLE = 'a2060b0887b6e2aaf8d1e8c58601824b030a0172'

function propose(...entries: readonly string[]): void {
  const { member } = local
  member.inbox.deliver(
    Message.create({
      type: 'MsgProp',
      from: member.id,
      to: member.id,
      entries: entries.map((hex) =>
        Entry.create({ term: term(0), data: new Uint8Array(Buffer.from(hex, 'hex')) }),
      ),
    }),
  )
}

test('a plaintext password is hashed, and later entries wait for it', async () => {
  const { member } = local
  propose(ADD_USER, ADD_ROLE)
  await until('the role is there', () => member.auth.roleNames().length === 1)
  expect(member.auth.userNames()).toEqual(['ann'])
  expect(compareSync('secret', member.auth.user('ann')?.passwordHash ?? '')).toBe(true)
})

test('hashing is retried while the password threads are busy', async () => {
  const { member, passwords } = local
  passwords.isBusy = true
  propose(ADD_USER)
  await until('a try has failed', () =>
    local.log.lines.some(({ message }) => message.startsWith('failed to hash')),
  )
  expect(member.auth.userNames()).toEqual([])
  passwords.isBusy = false
  await until('the user is there', () => member.auth.userNames().length === 1)
})
