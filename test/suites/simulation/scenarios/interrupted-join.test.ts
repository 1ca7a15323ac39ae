import { expect, test } from 'vitest'
import { clusterId, memberId } from '../../../../src/base/ids.js'
import { makeDurableDirectory } from '../../../../src/member/compose/durable-directory.js'
import { joinCluster } from '../../../../src/server/bootstrap/find-start.js'
import { Machine } from '../lifecycle/machine.js'
import { STARTUP_STEPS } from '../lifecycle/startup-steps.js'
import { DATA_DIRECTORY } from '../node.js'
import { Scenario } from './scenario.js'

// Goal: an initial member that had joined a running cluster never bootstraps a second one in the WAL of that cluster.
// Method: the only initial member has the empty WAL of a join, and starts while no other machine responds.
test('an initial member with the empty WAL of an interrupted join waits for that cluster', async () => {
  const scenario = new Scenario(1, { memberCount: 1 })
  const { cluster } = scenario
  const node = await scenario.settled()
  node.wipe()
  const joined = { id: memberId(77n), clusterId: clusterId(99n), remotes: [] }
  makeDurableDirectory(node.disk, `${DATA_DIRECTORY}/snap`)
  joinCluster(node.logPlace, joined)
  node.kill('power-loss')
  const context = { cluster, machines: [], initialCount: 1, steps: STARTUP_STEPS }
  new Machine(node, { ...context, onStarted: () => undefined }).start()
  await scenario.until('it runs', () => node.isUp)
  const { member } = node
  expect([member?.id, member?.clusterId, member?.lastIndex]).toEqual([77n, 99n, 0])
})
