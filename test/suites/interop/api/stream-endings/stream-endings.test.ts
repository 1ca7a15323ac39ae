// Goal: a JSON stream has the messages and the end that it has with etcd 3.7, except for the differences that endings.ts
// lists. Method: open every stream on both servers, cause each ending, and compare all messages with that table.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { sampled } from '../../../../support/sampled.js'
import { Cluster } from '../../support/cluster.js'
import type { MemberProcess } from '../../support/member-process.js'
import { describeWith } from '../../support/requirements.js'
import { pause } from '../../support/until.js'
import * as table from './endings.js'
import { openStream } from './transcript.js'

/** How long the streams must stay as they are, once they have all their messages. */
const QUIET_MS = 500
const PASSWORD = 'secret'

describeWith(['daemon', 'etcd-3.7'], 'the end of a JSON stream', () => {
  // The run with etcd tests only the table, so CI omits it.
  describe.each([...sampled(['etcd-3.7'], 0), 'ours'] as const)('with %s', (kind) => {
    let cluster: Cluster
    let member: MemberProcess
    const tokens: Record<string, string> = { stranger: 'unknown.1' }

    async function post(path: string, request: object): Promise<{ token: string }> {
      const headers = tokens.root === undefined ? {} : { Authorization: tokens.root }
      const options = { method: 'POST', headers, body: JSON.stringify(request) }
      const response = await fetch(`${member.clientUrl}/v3/${path}`, options)
      if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
      return (await response.json()) as { token: string }
    }

    /** Opens the streams, runs `cause` once each has had a message, and checks what they get. */
    async function check(endings: readonly table.Ending[], cause?: () => Promise<unknown>) {
      const transcripts = await Promise.all(
        endings.map(({ stream, user }) => {
          const login = user === undefined ? {} : { Authorization: tokens[user] ?? '' }
          const headers = { ...stream.headers, ...login }
          return openStream(member.clientUrl, { ...stream, headers })
        }),
      )
      if (cause !== undefined) {
        const hasMessage = (lines: readonly string[]) => lines.some((line) => !/^\d+$/.test(line))
        await expect.poll(() => transcripts.every((one) => hasMessage(one()))).toBe(true)
        await cause()
      }
      const seen = () => endings.map(({ name }, at) => [name, transcripts[at]?.().join('; ')])
      const expected = endings.map(({ name, etcd, etcdPattern, difference }) => {
        if (kind === 'ours') return [name, (difference?.ours ?? etcd).join('; ')]
        return [name, etcdPattern ? expect.stringMatching(etcdPattern) : etcd.join('; ')]
      })
      await expect.poll(seen).toEqual(expected)
      await pause(QUIET_MS)
      expect(seen()).toEqual(expected)
    }

    beforeAll(async () => {
      const flags = ['--bcrypt-cost=4', '--election-timeout=500']
      cluster = await Cluster.start({ name: 'stream-endings', kinds: [kind], flags })
      member = cluster.members[0] as MemberProcess
      await post('lease/grant', { ...table.LEASE, TTL: 600 })
      await post('kv/put', { key: table.KEY })
      await post('election/campaign', { name: table.ELECTION, lease: table.LEASE.ID })
      await post('kv/compaction', { revision: table.COMPACTED_REVISION })
    })
    afterAll(() => cluster.destroy())

    test('by its request', () => check(table.BY_REQUEST))

    test.each([
      ['shutdown', table.BY_SHUTDOWN, () => member.stop()],
      ['crash', table.BY_CRASH, () => member.kill()],
    ])('by a %s', async (_, endings, cause) => {
      await check(endings, cause)
      member.start()
      await cluster.healthy()
    })

    test('by authentication', async () => {
      const users = ['app', 'nobody', 'root']
      for (const name of users) {
        await post('auth/user/add', { name, password: PASSWORD })
        await post('auth/role/add', { name })
        await post('auth/user/grant', { user: name, role: name })
      }
      const perm = { permType: 'READ', key: table.base64('a'), range_end: table.base64('z') }
      await post('auth/role/grant', { name: 'app', perm })
      await check(table.BY_AUTH_ENABLE, () => post('auth/enable', {}))
      for (const name of users)
        tokens[name] = (await post('auth/authenticate', { name, password: PASSWORD })).token
      const revoke = () => post('auth/user/revoke', { name: 'app', role: 'app' })
      await check(table.BY_PERMISSION, revoke)
      await post('auth/disable', {})
      delete tokens.root
    })

    test('without a leader', async () => {
      const second = await cluster.add(kind)
      await check(table.BY_LOST_LEADER, () => second.kill())
      await check(table.WITHOUT_LEADER)
    })
  })
})
