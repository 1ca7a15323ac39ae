/** Three members: their start, requests to a follower, and its catching up. */
import { leaderPort } from '../../lib/load.mjs'
import { untilHealthy } from '../../lib/servers.mjs'
import { expectKeys, retry } from '../checks.mjs'
import { kill, urlOf } from '../trial.mjs'

export async function clusterRows(trial) {
  const cluster = await trial.step('start 3 members', () => trial.startCluster(3))
  const port = await leaderPort(cluster)
  const leader = cluster.members.find((member) => member.port === port)
  const follower = cluster.members.find((member) => member !== leader)
  await trial.loadRepeatedly('follower', follower, { direct: urlOf(leader), clear: 'clear' })

  const title = 'restart and catch up on 4k puts of 16 KB'
  if (!trial.isSelected(title)) return
  await kill(follower.child)
  await trial.load('puts', leader, { keys: 4000, bytes: 16_000 })
  await trial.step(title, async () => {
    follower.startAgain()
    await untilHealthy(follower)
    await retry(() => expectKeys(follower, 'entry/', trial.scaled(4000)))
  })
}
