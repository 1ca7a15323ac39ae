// Goal: `etcdctl member leave` rejects an unknown name, and never removes the last voter. Method:
// run the command on a single in-memory member; interop tests cover larger clusters.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { memberAttributesPath } from '../../../src/base/v2/paths.js'
import { EtcdClient } from '../../../src/client/client.js'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { encodeAttributes } from '../../../src/core/membership/cluster-member.js'
import { type LocalMember, startLocalMember } from '../../api/v3/local-member.js'
import { until } from '../../suites/interop/support/until.js'
import { RecordedConsole } from './recorded-console.js'

let local: LocalMember
beforeAll(async () => {
  local = await startLocalMember()
  const { member } = local
  await until('the member leads', () => member.isLeader)
  const attributes = encodeAttributes({ name: 'm0', clientUrls: ['http://m0:2379'] })
  await new Promise((resolve) => {
    member.publish(attributes, memberAttributesPath(member.id), resolve)
  })
})
afterAll(() => local.stop())

async function leave(...names: readonly string[]): Promise<readonly [number, string]> {
  const console = new RecordedConsole('')
  const code = await runEtcdctl(['member', 'leave', ...names], {
    console,
    environment: {},
    connect: (options) => new EtcdClient({ ...options, transport: local.channel }),
  })
  return [code, console.stderr]
}

test('an unknown name fails and lists the members, unless --if-exists is given', async () => {
  const text = 'Error: no member is named m7, so nothing was removed. The members are: m0\n'
  expect(await leave('m7')).toEqual([1, text])
  expect(await leave('m7', '--if-exists')).toEqual([0, 'There is no member m7 in the cluster.\n'])
  expect((await leave(local.member.id.toString(16)))[1]).toContain('use etcdctl member remove')
})

test('the last voter cannot leave', async () => {
  const text = 'Error: m0 is the only voting member: it cannot leave\n'
  expect(await leave('m0')).toEqual([1, text])
  expect(local.member.membership.members()).toHaveLength(1)
})
