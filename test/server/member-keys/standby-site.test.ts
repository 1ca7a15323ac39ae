// Goal: the steps of docs/operate/standby-site.md also work with passwords and member keys, where
// the page has certificates. Method: in-process members.
import { renameSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { run } from '../../cmd/etcdutl/offline.js'
import { eventually } from '../../support/until.js'
import { KeyedCluster } from './keyed-cluster.js'

const VOTERS = ['m1', 'm2', 'm3']

test('a standby outlasts the replacement of a voter, takes over, and returns', async () => {
  const cluster = await KeyedCluster.withAuth({ permanentLearners: ['s1'] })
  await cluster.plan('s1')
  const join = (name: string): Promise<void> =>
    cluster.start(name, {
      initialClusterState: 'existing',
      join: [...cluster.peerUrls].filter(([other]) => other !== name).map(([, url]) => url),
      joinUser: 'root',
      joinPassword: 'pw',
    })
  const wipe = (name: string): void => rmSync(cluster.dataDir(name), { recursive: true })
  const untilRoles = (expected: string): Promise<void> =>
    eventually(async () => {
      const { members } = await cluster.root().call(METHODS.memberList, {})
      const roles = members.map(({ name, isLearner }) => `${name}${isLearner ? '' : '+'}`)
      expect(roles.sort().join(' ')).toBe(expected)
    })

  await join('s1')
  await cluster.stop('m3')
  await cluster.root().call(METHODS.memberRemove, { ID: await cluster.idOf('m3') })
  wipe('m3')
  await join('m3')
  await untilRoles('m1+ m2+ m3+ s1')
  await cluster.untilKeys(4)

  await cluster.stop(...VOTERS, 's1')
  const old = cluster.dataDir('old')
  renameSync(cluster.dataDir('s1'), old)
  expect(await run('rescue', old, `--data-dir=${cluster.dataDir('s1')}`)).toMatchObject({ code: 0 })
  await join('s1')
  await cluster.expectServing()

  for (const name of VOTERS) wipe(name)
  for (const name of VOTERS) await join(name)
  await untilRoles('m1+ m2+ m3+ s1+')
  await cluster.expectServing()
  const ID = await cluster.idOf('s1')
  await cluster.stop('s1')
  await eventually(() => cluster.root().call(METHODS.memberRemove, { ID }))
  wipe('s1')
  await join('s1')
  await untilRoles('m1+ m2+ m3+ s1')
  await cluster.untilKeys(4)
})
