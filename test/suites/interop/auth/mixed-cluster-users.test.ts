// Goal: all members of a mixed cluster agree on users and roles, whichever member changes them, and
// all enforce them. Method: in a cluster of two etcd versions and ours, each member creates a user
// and a role; with authentication enabled, users write through each member; then HashKV must agree.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import type { MemberKind, MemberProcess } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

for (const theirs of sampled([
  ['etcd', 'etcd-3.5'],
  ['etcd-3.5', 'etcd-3.6'],
]))
  describeWith(
    [...theirs, 'etcdctl', 'daemon'],
    `users in a cluster with ${theirs.join(' and ')}`,
    () => users([...theirs, 'ours']),
  )

function users(kinds: readonly MemberKind[]): void {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'users', kinds })
  })
  afterAll(() => cluster?.destroy())

  test('users and roles created through any member are visible on all', async () => {
    for (const at of cluster.members) {
      const [user, role, key] = [`of-${at.name}`, `r-${at.name}`, `${at.name}/`]
      await cluster.ctl(['user', 'add', `${user}:secret`], { at })
      await cluster.ctl(['role', 'add', role], { at })
      await cluster.ctl(['role', 'grant-permission', role, 'readwrite', key, '--prefix'], { at })
      await cluster.ctl(['user', 'grant-role', user, role], { at })
    }
    const told = new Set<string>()
    for (const at of cluster.members) {
      const parts = [await cluster.ctl(['user', 'list'], { at })]
      for (const { name } of cluster.members) {
        parts.push(await cluster.ctl(['user', 'get', `of-${name}`], { at }))
        parts.push(await cluster.ctl(['role', 'get', `r-${name}`], { at }))
      }
      told.add(parts.join('\n'))
    }
    expect([...told]).toHaveLength(1)
    expect([...told][0]).toContain('KV Write:\n\t[ours3/, ours30) (prefix ours3/)')
  })

  test('with authentication enabled, a user can write only its own keys through each member', async () => {
    // A password that is set through 3.5 would not work on all members.
    for (const args of [
      ['user', 'add', 'root:root'],
      ['user', 'grant-role', 'root', 'root'],
      ['auth', 'enable'],
    ])
      await cluster.ctl(args, { at: cluster.member('ours3') })
    let written = 0
    for (const at of cluster.members) {
      for (const { name } of cluster.members) {
        // 3.4 members do not understand a password that 3.5 has hashed.
        if (name.startsWith('etcd-3.5') && at.options.kind === 'etcd') continue
        const as = ['--user', `of-${name}:secret`]
        await cluster.ctl([...as, 'put', `${name}/from-${at.name}`, 'x'], { at })
        written++
        const refused = await cluster.tryCtl([...as, 'put', `other/${name}`, 'x'], { at })
        expect(refused.stderr).toContain('etcdserver: permission denied')
      }
      const nobody = await cluster.tryCtl(['put', 'a', 'x'], { at })
      expect(nobody.stderr).toContain('etcdserver: user name is empty')
    }
    await cluster.ctl(['--user', 'root:root', 'auth', 'disable'])
    expect(
      (await cluster.ctl(['get', '', '--from-key', '--keys-only'])).match(/\S+/g),
    ).toHaveLength(written)
    expect((await cluster.hashes()).size).toBe(1)
  })
}

for (const theirs of sampled(['etcd', 'etcd-3.5']))
  describeWith([theirs, 'etcdctl', 'daemon'], `tokens in a cluster with ${theirs}`, () => {
    let cluster: Cluster
    logsOnFailure(() => cluster)
    beforeAll(async () => {
      cluster = await Cluster.start({ name: 'tokens', kinds: ['ours', theirs, 'ours'] })
    })
    afterAll(() => cluster?.destroy())

    async function ask(at: MemberProcess, path: string, body: object, token = ''): Promise<object> {
      const headers = token === '' ? {} : { Authorization: token }
      const request = { method: 'POST', headers, body: JSON.stringify(body) }
      const response = await fetch(`${at.clientUrl}/v3/${path}`, request)
      return (await response.json()) as object
    }

    test('a token from one member is valid on all, until its user is deleted', async () => {
      for (const args of ['user add root:r', 'user grant-role root root', 'user add ann:a'])
        await cluster.ctl(args.split(' '))
      await cluster.ctl(['user', 'grant-role', 'ann', 'root'])
      await cluster.ctl(['auth', 'enable'])
      const tokens: string[] = []
      for (const from of cluster.members) {
        const given = await ask(from, 'auth/authenticate', { name: 'ann', password: 'a' })
        const { token } = given as { readonly token: string }
        tokens.push(token)
        for (const at of cluster.members)
          expect(
            await ask(at, 'kv/range', { key: 'YQ==' }, token),
            `${from.name}, ${at.name}`,
          ).toHaveProperty('header.cluster_id')
      }
      await cluster.ctl(['--user', 'root:r', 'user', 'delete', 'ann'])
      for (const at of cluster.members)
        for (const token of tokens)
          await until(`${at.name} knows it no more`, async () => {
            const { error } = (await ask(at, 'kv/range', { key: 'YQ==' }, token)) as {
              error?: string
            }
            return error === 'etcdserver: invalid auth token'
          })
    })
  })
