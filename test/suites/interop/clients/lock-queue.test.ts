// Goal: our client and Go clients share one queue for a lock or an election. Method: our client
// competes on one member with etcdctl 3.5, which uses etcd's `concurrency` package.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connect, type SimpleClient } from '../../../../src/client/simple-client.js'
import { startMember, type TestMember } from '../../../client/test-member.js'
import { ETCDCTL_35 } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

describeWith(['etcdctl-3.5'], 'our client and a Go client', () => {
  let member: TestMember
  let client: SimpleClient
  beforeAll(async () => {
    member = await startMember()
    client = connect({ endpoints: member.url })
  })
  afterAll(async () => {
    await client.close()
    await member.stop()
  })

  /** Starts etcdctl; its first output shows that it holds the lock or is the leader. */
  function run(...words: string[]) {
    const child = spawn(ETCDCTL_35, ['--endpoints', member.url, ...words], { stdio: 'pipe' })
    const turn = once(child.stdout, 'data').then(([text]) => String(text).split('\n')[0])
    const end = async (): Promise<void> => {
      const exited = once(child, 'exit')
      child.kill('SIGINT')
      await exited
    }
    return { turn, end }
  }

  test('acquire the same lock one after the other', async () => {
    const ours = await client.lock('door')
    const theirs = run('lock', 'door')
    await expect.poll(() => client.count({ prefix: 'door/' })).toBe(2)
    expect(await client.tryLock('door')).toBeUndefined()
    await ours.release()
    expect(await theirs.turn).toMatch(/^door\/[0-9a-f]+$/)
    const again = client.lock('door')
    await expect.poll(() => client.count({ prefix: 'door/' })).toBe(2)
    await theirs.end()
    await (await again).release()
  })

  test('win the same election one after the other', async () => {
    const election = client.election('chief')
    const theirs = run('elect', 'chief', 'go')
    await theirs.turn
    expect((await election.leader())?.value).toBe('go')
    const campaigning = election.campaign('node')
    await expect.poll(() => client.count({ prefix: 'chief/' })).toBe(2)
    await theirs.end()
    const leading = await campaigning
    const observer = run('elect', 'chief', '-l')
    expect(Buffer.from(leading.key).toString()).toBe(await observer.turn)
    await Promise.all([observer.end(), leading.resign()])
  })
})
