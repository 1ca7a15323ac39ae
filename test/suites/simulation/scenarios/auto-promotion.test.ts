// Goal: with --auto-promote-learners, a learner becomes a voter only while it runs, also after a change of leader. Method:
// simulated members; a script adds the learner and crashes members.
import { expect, test } from 'vitest'
import { drawFirst } from '../options.js'
import { startLearner } from './joining-member.js'
import { Scenario } from './scenario.js'

test('a learner is promoted once it has caught up, by whichever member leads', async () => {
  const seed = 1
  const member = { ...drawFirst(seed).member, autoPromoteLearners: true }
  const scenario = new Scenario(seed, { member })
  const { cluster, world } = scenario
  const leader = await scenario.settled()
  const learner = cluster.addNode()
  await startLearner(scenario, learner)
  const voterCount = (): number => cluster.foremost?.membership.votingMembers().length ?? 0
  learner.kill('crash')
  const waited = new Promise<void>((resolve) => world.queue.after(10_000_000, resolve))
  await scenario.settle('ten seconds', waited)
  expect(voterCount()).toBe(3)
  leader.kill('crash')
  learner.boot({ kind: 'restart' })
  await scenario.until('the learner votes', () => voterCount() === 4)
  leader.boot({ kind: 'restart' })
  await scenario.settled()
  expect(cluster.nodes.map((node) => node.member?.isLearner)).toEqual([false, false, false, false])
})
