// Goal: the advice for a member that rejects writes for lack of memory works, even under a watch.
// Method: fill a container of 256 MiB with small keys, delete a third of them, and compact.
import { expect, onTestFinished, test } from 'vitest'
import { METHODS } from '../../src/client/methods.js'
import { connect, type SimpleClient } from '../../src/client/simple-client.js'
import * as rpc from '../../src/wire/rpc.js'
import { Cluster } from '../interop/support/cluster.js'
import type { MemberOptions } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause, until } from '../interop/support/until.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'

const LIMIT_BYTES = 256 * 1024 ** 2
const KEYS_PER_TXN = 128
/** A member rejects some writes before it is full, until it has collected its garbage. */
const REJECTIONS_MAX = 20
const VALUE = Buffer.from('0123456789')

const keyOf = (at: number): Buffer => Buffer.from(`k/${String(at).padStart(40, '0')}`)

/** Writes keys until the member keeps rejecting them. Returns their number. */
async function fill(client: SimpleClient): Promise<number> {
  let count = 0
  const write = async (): Promise<void> => {
    for (let rejections = 0; rejections < REJECTIONS_MAX; ) {
      const success = Array.from({ length: KEYS_PER_TXN }, () =>
        rpc.RequestOp.create({
          requestPut: rpc.PutRequest.create({ key: keyOf(count++), value: VALUE }),
        }),
      )
      try {
        await client.rpc.call(METHODS.txn, { success })
        rejections = 0
      } catch (error) {
        expect(String(error)).toContain('too many requests')
        rejections++
        await pause(100)
      }
    }
  }
  await Promise.all(Array.from({ length: 4 }, write))
  return count
}

/** Deletes a third of the keys under a watch, compacts, and writes again. */
async function deleteThird(client: SimpleClient, count: number): Promise<void> {
  const third = { key: keyOf(0), rangeEnd: keyOf(Math.floor(count / 3)) }
  const watch = client.rpc.watch(third)
  await watch.created()
  const { header, deleted } = await client.rpc.call(METHODS.deleteRange, third)
  const { value } = await watch[Symbol.asyncIterator]().next()
  if (value?.canceled) expect(value.compactRevision).toBe((header?.revision ?? 0) + 1)
  else expect(value?.events.length).toBe(deleted)

  // The compaction must pass the deletion to remove its tombstones.
  const later = await client.rpc.call(METHODS.deleteRange, { key: third.rangeEnd })
  await client.rpc.call(METHODS.compact, { revision: later.header?.revision, physical: true })
  await until('a write is accepted', () => client.put('key', 'value'), 60_000)
}

const why = whyNoMemoryGroup()

describeWith(['daemon'], why === undefined ? 'a full member' : `a full member (${why})`, () => {
  test.skipIf(why !== undefined)('survives the deletion of a third of its keys', async () => {
    const group = new MemoryGroup('full', LIMIT_BYTES)
    onTestFinished(() => group.remove())
    // As the command `etcd` sets it.
    const environment = { MALLOC_MMAP_THRESHOLD_: '131072' }
    const adapt = async (plan: MemberOptions) => ({ ...plan, environment, within: group.within })
    const cluster = await Cluster.start({ name: 'full', kinds: ['ours'], adapt })
    onTestFinished(() => cluster.destroy())
    const client = connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 })
    onTestFinished(() => client.close())
    const count = await fill(client)

    // The client would wait for a killed member to return.
    await Promise.race([deleteThird(client, count), cluster.members[0]?.ended()])
    expect(group.killedCount).toBe(0)
    expect(await client.get('key')).toBeDefined()
  })
})
