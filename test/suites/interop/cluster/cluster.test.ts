// Goal: three of our members behave like an etcd cluster for an operator. Method: Debian's etcdctl
// with three processes that are killed, restarted, added, promoted, removed and stopped.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { V3Client } from '../support/clients/v3-client.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import type { MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { LightWriter } from '../support/scenarios/light-writer.js'
import { until } from '../support/until.js'

describeWith(['daemon', 'etcdctl'], 'three members of ours', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'three', kinds: ['ours', 'ours', 'ours'] })
  })
  afterAll(() => cluster?.destroy())

  test('every member lists all three, and they agree on the leader', async () => {
    // Each member lists what it has applied, so the name of the last member to become ready may
    // still be missing.
    const [list] = await until('one list', async () => {
      const lists = cluster.members.map((at) => cluster.ctl(['member', 'list'], { at }))
      const different = new Set(await Promise.all(lists))
      return different.size === 1 && [...different]
    })
    expect(list?.split('\n')).toHaveLength(3)
    const leader = await cluster.leader()
    expect(cluster.members).toContain(leader)
    const table = await cluster.ctl(['endpoint', 'status', '-w', 'table'])
    expect(table.match(/\| +true \| +false \|/g)).toHaveLength(1)
    expect(table.match(/\| +false \| +false \|/g)).toHaveLength(2)
  })

  test('a put on any member is read linearizably on all', async () => {
    for (const [at, from] of cluster.members.entries()) {
      await cluster.ctl(['put', `on-${at}`, `value ${at}`], { at: from })
      for (const to of cluster.members) {
        const value = await cluster.ctl(['get', `on-${at}`, '--print-value-only'], { at: to })
        expect(value).toBe(`value ${at}`)
      }
    }
  })

  test('killing and restarting each member under load loses no acknowledged write', async () => {
    const writer = new LightWriter(cluster.members.map(({ clientUrl }) => clientUrl))
    writer.start()
    for (const member of cluster.members) {
      await member.kill()
      const before = writer.acknowledgedCount
      await until('writes continue without it', () => writer.acknowledgedCount > before + 20)
      member.start()
      await cluster.healthy()
    }
    await writer.stop()
    for (const at of cluster.members) expect(await writer.lostAt(at.clientUrl)).toEqual([])
    expect((await cluster.hashes()).size).toBe(1)
  })

  test('killing all three at once loses no data', async () => {
    await cluster.ctl(['put', 'before', 'the end'])
    await Promise.all(cluster.members.map((member) => member.kill()))
    for (const member of cluster.members) member.start()
    await cluster.healthy()
    expect(await cluster.ctl(['get', 'before', '--print-value-only'])).toBe('the end')
    expect((await cluster.hashes()).size).toBe(1)
  })

  test('a paused leader is replaced, and becomes a follower when it resumes', async () => {
    const old = await cluster.leader()
    const rest = cluster.members.filter((member) => member !== old)
    old.signal('SIGSTOP')
    try {
      await until('the others serve', async () => {
        const [at] = rest
        return at && (await cluster.ctl(['put', 'paused', 'yes'], { at })) === 'OK'
      })
    } finally {
      old.signal('SIGCONT')
    }
    await cluster.healthy()
    const value = await cluster.ctl(['get', 'paused', '--print-value-only'], { at: old })
    expect(value).toBe('yes')
    expect(rest).toContain(await cluster.leader())
  })

  test('a leadership transfer reaches the named member, and no write fails', async () => {
    let isMoving = true
    const failures: unknown[] = []
    const write = async ({ clientUrl }: MemberProcess, writer: number): Promise<void> => {
      const client = new V3Client(clientUrl)
      for (let count = 0; isMoving; count += 1) {
        await client.put(`moving/${writer}/${count}`, '').catch((error) => failures.push(error))
      }
      client.close()
    }
    const writers = [...cluster.members, ...cluster.members, ...cluster.members].map(write)
    for (const to of cluster.members) {
      await cluster.moveLeader(to)
      expect(await cluster.leader()).toBe(to)
    }
    isMoving = false
    await Promise.all(writers)
    expect(failures).toEqual([])
  })

  test('a learner is added, rejects most calls, and is promoted, updated and removed', async () => {
    const learner = await cluster.add('ours', { isLearner: true })
    const local = ['get', 'before', '--consistency', 's', '--print-value-only']
    await until('the learner caught up', async () => {
      return (await cluster.ctl(local, { at: learner })) === 'the end'
    })
    const listed = await until('the learner is listed by name', async () =>
      (await cluster.memberList()).find(({ name }) => name === learner.name),
    )
    expect(listed).toMatchObject({ isStarted: true, isLearner: true })
    const refused = await cluster.tryCtl(['put', 'a', 'b'], { at: learner })
    expect(refused.stderr).toContain('etcdserver: rpc not supported for learner')

    expect(await cluster.promote(learner)).toMatch(
      new RegExp(`Member +${listed.id} promoted in cluster `),
    )
    await cluster.ctl(['put', 'through', 'the fourth'], { at: learner })
    expect((await cluster.hashes()).size).toBe(1)

    const urls = `${learner.options.peerUrl},http://127.0.0.1:${await freePort()}`
    const updated = await cluster.ctl(['member', 'update', listed.id, '--peer-urls', urls])
    expect(updated).toMatch(new RegExp(`Member +${listed.id} updated in cluster `))
    // The member that serves the list may not have applied the change yet.
    await until('the update is listed', async () =>
      (await cluster.ctl(['member', 'list'])).includes(urls),
    )
    await cluster.remove(learner)
    await until('three are listed', async () => (await cluster.memberList()).length === 3)
  })

  test('a member that removes itself responds, exits, and does not serve again', async () => {
    const member = await cluster.add('ours')
    const id = await cluster.idOf(member)
    cluster.members.splice(cluster.members.indexOf(member), 1)
    try {
      await cluster.strike(id, [member.clientUrl])
      expect(await member.ended()).toMatchObject({ code: 0, signal: null })
      const words = 'the member has been permanently removed from the cluster'
      expect(member.log()).toContain(words)
      member.start()
      await member.ended()
      await cluster.healthy()
      expect(await cluster.memberList()).toHaveLength(3)
    } finally {
      await member.kill()
    }
  })

  test('SIGTERM stops each member promptly by that signal, and loses nothing', async () => {
    await cluster.ctl(['put', 'last', 'word'])
    for (const member of cluster.members) {
      const ending = await member.stop()
      // A member that took too long would have been killed by SIGKILL.
      expect(ending).toMatchObject({ code: null, signal: 'SIGTERM' })
      member.start()
      await cluster.healthy()
    }
    expect(await cluster.ctl(['get', 'last', '--print-value-only'])).toBe('word')
  })
})
