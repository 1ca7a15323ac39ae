// Goal: one request that is full of escapes cannot kill an empty member. Method: the largest
// requests, sent to a member in a container.
import { expect, onTestFinished, test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import type { MemberOptions } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'

const BODY_BYTES = 9_000_000
const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
const why = whyNoMemoryGroup()

describeWith(['daemon'], why === undefined ? 'escapes' : `escapes (${why})`, () => {
  test.skipIf(why !== undefined).each([
    ['decoded', '+', 256],
    // With less memory, the member rejects the value before it quotes it.
    ['quoted', '<', 512],
  ])('are %s in a large v2 form without killing the member', async (_title, character, limit) => {
    const group = new MemoryGroup('escapes', limit * 1024 ** 2)
    onTestFinished(() => group.remove())
    // As the command `etcd` sets it.
    const environment = { MALLOC_MMAP_THRESHOLD_: '131072' }
    const adapt = async (plan: MemberOptions) => ({ ...plan, environment, within: group.within })
    const flags = ['--enable-v2=true']
    const cluster = await Cluster.start({ name: 'escapes', kinds: ['ours'], flags, adapt })
    onTestFinished(() => cluster.destroy())

    const body = `value=${character.repeat(BODY_BYTES)}`
    const url = `${cluster.endpoints[0]}/v2/keys/a`
    const response = await fetch(url, { method: 'PUT', headers, body })
    expect(await response.text()).toMatch(/^\{"action":"set"|too many requests/)
    await cluster.healthy()
    expect(group.killedCount).toBe(0)
  })
})
