// Goal: a batch is applied once, also when its response is lost or other clients write. Method: a member behind a relay.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { connect, type SimpleClient } from '../../../../src/client/simple-client.js'
import type { Change } from '../../../../src/cmd/etcd/migrate-v2/changes.js'
import { V3Target } from '../../../../src/cmd/etcd/migrate-v2/v3-target.js'
import { relayLosingResponse } from '../../../client/lost-response.js'
import { startMember, type TestMember } from '../../../client/test-member.js'

let member: TestMember
let direct: SimpleClient
beforeAll(async () => {
  member = await startMember()
  direct = connect({ endpoints: [member.url] })
})
afterAll(async () => {
  await direct.close()
  await member.stop()
})

async function openTarget(url: string): Promise<V3Target> {
  const target = new V3Target([url], { tls: {}, user: undefined })
  onTestFinished(() => target.close())
  await target.open('/')
  return target
}

const put = (key: string, value: string): Change => ({
  kind: 'put',
  item: { key, value, index: 1, deadlineMs: undefined },
})

test('a batch whose response is lost is not applied again', async () => {
  const isApplied = async () => (await direct.get('/once')) !== undefined
  const target = await openTarget(await relayLosingResponse(member.url, '/once', isApplied))
  const revision = await target.write([put('/once', 'a')], () => undefined)
  expect(await direct.get('/once')).toMatchObject({ version: 1, modRevision: revision })
})

test('a key that another client has written meanwhile is overwritten', async () => {
  const target = await openTarget(member.url)
  await direct.put('/shared', 'same')
  await target.write([put('/shared', 'same'), put('/second', 'b')], () => undefined)
  expect(await direct.get('/shared')).toMatchObject({ version: 2 })
  expect((await direct.get('/second'))?.value).toBe('b')
})
