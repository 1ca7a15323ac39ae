// Goal: a restart with another --max-learners does not change the membership. Method: a member in this process adds
// learners, restarts, and replays those entries from its WAL.
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createDirectory, type Running, startWith } from '../../config/every-flag/running.js'

async function addLearners({ server }: Running, hosts: readonly number[]): Promise<void> {
  const service = server.member.members
  for (const host of hosts) {
    const learner = service.newMember([`http://127.0.0.${host}:0`], true)
    await new Promise((done) => service.add(learner, done))
  }
}

test.each([
  [2, 1],
  [2, 0],
  [1, 2],
])('learners added with --max-learners=%i are the same with %i', async (before, after) => {
  const dataDir = join(createDirectory(), 'data')
  const first = await startWith([`--max-learners=${before}`], dataDir)
  await addLearners(first, [2, 3])
  const ids = first.server.member.membership.memberIds()
  expect(ids).toHaveLength(1 + before)
  await first.server.stop()
  const { server } = await startWith([`--max-learners=${after}`], dataDir)
  expect(server.member.membership.memberIds()).toEqual(ids)
})

test('a removed learner is replayed as removed when the limit is lower', async () => {
  const dataDir = join(createDirectory(), 'data')
  const first = await startWith([], dataDir)
  await addLearners(first, [2])
  const { membership, members } = first.server.member
  const ids = membership.learners().map(({ id }) => id)
  for (const id of ids) await new Promise((done) => members.remove(id, done))
  await first.server.stop()
  const { server } = await startWith(['--max-learners=0'], dataDir)
  expect([ids.length, server.member.membership.removedIds()]).toEqual([1, ids])
})
