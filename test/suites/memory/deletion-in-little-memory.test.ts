// Goal: the advice for a member that rejects writes for lack of memory works, even under a watch.
// Method: fill containers with small keys. On one member, delete them and compact. On three
// members, run the commands of the manual's runbook, and compare their output with it.
import { exec } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Revision } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import * as rpc from '../../../src/wire/rpc.js'
import { blocksOf } from '../../../tools/check/docs/directions.mjs'
import { Cluster } from '../interop/support/cluster.js'
import { type MemberOptions, ROOT } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause, until } from '../interop/support/until.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'

/** As the command `etcd` sets it. */
const environment = { MALLOC_MMAP_THRESHOLD_: '131072' }
const KEYS_PER_TXN = 128
/** A member rejects some writes before it is full, until it has collected its garbage. */
const REJECTIONS_MAX = 20
const RUNBOOK = 'Recover from low memory'
/** The timeout of a whole rescue. Until then, a step that fails is repeated. */
const RESCUE_MS_MAX = 1_800_000
const VALUE = Buffer.from('0123456789')
/** The keys that the runbook deletes. */
const OLD = { key: Buffer.from('/old/'), rangeEnd: Buffer.from('/old0') }

/** The conditions under which the runbook is followed. */
interface Setup {
  readonly name: string
  readonly limitBytes: number
  readonly keyAt: (at: number) => Buffer
  /** Whether the watchers ask for the previous values. */
  readonly hasPrevKv: boolean
  readonly flags: readonly string[]
  /** Environment variables for etcdctl. */
  readonly timeouts: Readonly<Record<string, string>>
}

const keyOf = (at: number): Buffer => Buffer.from(`k/${String(at).padStart(40, '0')}`)
const shortKeyOf = (at: number): Buffer => Buffer.from(`/old/${String(at).padStart(8, '0')}`)
const longKeyOf = (at: number): Buffer => Buffer.from(`/old/${String(at).padStart(65, '0')}`)

/** Writes keys until the member keeps rejecting them. Returns the number of the next key. */
async function fill(client: SimpleClient, keyAt = keyOf, first = 0): Promise<number> {
  let count = first
  const write = async (): Promise<void> => {
    for (let rejections = 0; rejections < REJECTIONS_MAX; ) {
      const success = Array.from({ length: KEYS_PER_TXN }, () =>
        rpc.RequestOp.create({
          requestPut: rpc.PutRequest.create({ key: keyAt(count++), value: VALUE }),
        }),
      )
      try {
        await client.rpc.call(METHODS.txn, { success })
        rejections = 0
      } catch (error) {
        // On a busy machine, the garbage collections of a full member can cause elections.
        if (String(error).includes('too many requests')) rejections++
        else expect(String(error)).toMatch(/timed out|leader/)
        await pause(100)
      }
    }
  }
  await Promise.all(Array.from({ length: 4 }, write))
  return count
}

/** Deletes a range under a watch, compacts, and writes again. */
async function deleteWatched(
  client: SimpleClient,
  range: Readonly<{ key: Buffer; rangeEnd: Buffer }>,
): Promise<void> {
  const watch = client.rpc.watch(range)
  await watch.created()
  const { header, deleted } = await client.rpc.call(METHODS.deleteRange, range)
  const { value } = await watch[Symbol.asyncIterator]().next()
  if (value?.canceled) expect(value.compactRevision).toBe((header?.revision ?? 0) + 1)
  else expect(value?.events.length).toBe(deleted)

  // The compaction must pass the deletion to remove its tombstones.
  const later = await client.rpc.call(METHODS.deleteRange, { key: Buffer.from('last') })
  await client.rpc.call(METHODS.compact, { revision: later.header?.revision, physical: true })
  await until('a write is accepted', () => client.put('key', 'value'), 60_000)
}

/** Deletes all keys with `count` concurrent requests, compacts, and writes again. */
async function deleteAll(client: SimpleClient, keyCount: number, count: number): Promise<void> {
  const step = Math.ceil(keyCount / count)
  const deletePart = async (_: unknown, at: number): Promise<void> => {
    const range = { key: keyOf(at * step), rangeEnd: keyOf(at * step + step) }
    const requestDeleteRange = rpc.DeleteRangeRequest.create(range)
    const success = [rpc.RequestOp.create({ requestDeleteRange })]
    // The last deletions in the queue can time out.
    await until('a part is deleted', () => client.rpc.call(METHODS.txn, { success }), 120_000)
  }
  await Promise.all(Array.from({ length: count }, deletePart))
  // The compaction must pass the deletions to remove their tombstones.
  const { header } = await client.rpc.call(METHODS.deleteRange, { key: Buffer.from('last') })
  await client.rpc.call(METHODS.compact, { revision: header?.revision, physical: true })
  const left = { key: keyOf(0), rangeEnd: keyOf(keyCount), countOnly: true }
  expect((await client.rpc.call(METHODS.range, left)).count).toBe(0)
  await until('a write is accepted', () => client.put('key', 'value'), 60_000)
}

/** Runs a shell block with this project's etcdctl. Returns all that it printed. */
function shell(code: string, cluster: Cluster, timeouts: Setup['timeouts']): Promise<string> {
  const PATH = `${join(ROOT, 'bin')}:${process.env.PATH}`
  const env = { PATH, ETCDCTL_ENDPOINTS: cluster.endpoints.join(','), ...timeouts }
  return new Promise((resolve) => {
    exec(code, { env }, (_error, stdout, stderr) => resolve(`${stdout}${stderr}`))
  })
}

/** Whether the output contains the text that the manual shows, where `…` stands for any text. */
function shows(output: string, printed = ''): boolean {
  const oneLine = (text: string): string => text.replace(/\s+/g, ' ').trim()
  const parts = printed.split('…').map(oneLine)
  return parts.every((part) => oneLine(output).includes(part))
}

/** Reads the events of the runbook's keys for the rest of the test, unless the member cancels. */
async function watchKeys(endpoint: string, prevKv: boolean): Promise<void> {
  const client = connect({ endpoints: [endpoint], timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  const watch = client.rpc.watch({ ...OLD, prevKv })
  await watch.created()
  const read = async (): Promise<void> => {
    for await (const { canceled } of watch) if (canceled) return
  }
  read().catch(() => undefined)
}

/** Fills the cluster, and follows the runbook as an operator who cannot raise the limit. */
async function followRunbook(cluster: Cluster, client: SimpleClient, setup: Setup): Promise<void> {
  const page = readFileSync(join(ROOT, 'docs/operate/troubleshooting.md'), 'utf8')
  const blocks = blocksOf(page).filter(({ headings }) => headings.includes(RUNBOOK))
  const [doctor, compact, deleteKeys, probe, ...more] = blocks
  if (!doctor || !compact || !deleteKeys || !probe || more.length > 0)
    throw new Error('the runbook has other steps')
  const run = async ({ code, printed }: typeof doctor): Promise<string> => {
    const output = await shell(code, cluster, setup.timeouts)
    expect(shows(output, printed), `${code}\n${output}`).toBe(true)
    return output
  }

  // A member that has collected its garbage may accept writes again.
  let count = 0
  const fillUp = async (): Promise<string> => {
    count = await fill(client, setup.keyAt, count)
    return run(doctor)
  }
  await until('the doctor reports low memory', fillUp, RESCUE_MS_MAX)
  for (const { clientUrl } of cluster.members) await watchKeys(clientUrl, setup.hasPrevKv)

  // The runbook says to repeat both steps after any error.
  const compactAndDelete = async (): Promise<boolean> => {
    const compacted = await shell(compact.code, cluster, setup.timeouts)
    if (!compacted.includes('required revision has been compacted'))
      expect(shows(compacted, compact.printed), compacted).toBe(true)
    expect(await run(deleteKeys)).not.toContain('Error')
    return true
  }
  await until('the keys are deleted', compactAndDelete, RESCUE_MS_MAX)
  const { header, count: left } = await client.rpc.call(METHODS.range, OLD)
  expect(left).toBe(0)
  // The deletion precedes the runbook's put.
  const deletion = { ...OLD, revision: ((header?.revision ?? 0) - 1) as Revision }
  await expect(client.rpc.call(METHODS.range, deletion)).rejects.toThrow('has been compacted')
  await until('a write is accepted', () => run(probe), 60_000)
}

const SETUPS: readonly Setup[] = [
  {
    name: 'short keys and long timeouts',
    limitBytes: 512 * 1024 ** 2,
    keyAt: shortKeyOf,
    hasPrevKv: false,
    flags: ['--election-timeout=10000'],
    timeouts: { ETCDCTL_DIAL_TIMEOUT: '20s', ETCDCTL_COMMAND_TIMEOUT: '60s' },
  },
  {
    name: 'keys of 70 bytes and default timeouts',
    limitBytes: 512 * 1024 ** 2,
    keyAt: longKeyOf,
    hasPrevKv: true,
    flags: [],
    timeouts: {},
  },
]

interface Deletion {
  readonly name: string
  readonly mebibytes: number
  readonly keyAt?: (at: number) => Buffer
  readonly run: (client: SimpleClient, keyCount: number) => Promise<void>
}

const why = whyNoMemoryGroup()

describeWith(['daemon'], why === undefined ? 'a full member' : `a full member (${why})`, () => {
  test.skipIf(why !== undefined).for<Deletion>([
    {
      name: 'a third of its keys, under a watch',
      mebibytes: 256,
      run: (c, count) =>
        deleteWatched(c, { key: keyOf(0), rangeEnd: keyOf(Math.floor(count / 3)) }),
    },
    {
      name: 'all short keys, under a watch',
      mebibytes: 512,
      keyAt: shortKeyOf,
      run: (c) => deleteWatched(c, OLD),
    },
    { name: 'all keys at once', mebibytes: 256, run: (c, count) => deleteAll(c, count, 1) },
    { name: 'all keys in 64 parts', mebibytes: 256, run: (c, count) => deleteAll(c, count, 64) },
  ])('survives the deletion of $name', async ({ mebibytes, keyAt, run }) => {
    const group = new MemoryGroup('full', mebibytes * 1024 ** 2)
    onTestFinished(() => group.remove())
    const adapt = async (plan: MemberOptions) => ({ ...plan, environment, within: group.within })
    const cluster = await Cluster.start({ name: 'full', kinds: ['ours'], adapt })
    onTestFinished(() => cluster.destroy())
    const client = connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 })
    onTestFinished(() => client.close())
    await client.put('last', 'value')
    const count = await fill(client, keyAt)

    // The client would wait for a killed member to return.
    await Promise.race([run(client, count), cluster.members[0]?.ended()])
    expect(group.killedCount).toBe(0)
    expect(await client.get('key')).toBeDefined()
  })

  const rescueTest = test.skipIf(why !== undefined).for(SETUPS)
  rescueTest('is rescued by the runbook, with $name', { timeout: RESCUE_MS_MAX }, async (setup) => {
    const groups: MemoryGroup[] = []
    const adapt = async (plan: MemberOptions) => {
      const group = new MemoryGroup(`rescue-${plan.name}`, setup.limitBytes)
      onTestFinished(() => group.remove())
      groups.push(group)
      return { ...plan, environment, within: group.within }
    }
    const kinds = ['ours', 'ours', 'ours'] as const
    const cluster = await Cluster.start({ name: 'rescue', kinds, flags: setup.flags, adapt })
    onTestFinished(() => cluster.destroy())
    const client = connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 })
    onTestFinished(() => client.close())
    await client.put('kept', 'value')

    const rescue = followRunbook(cluster, client, setup)
    await Promise.race([rescue, ...cluster.members.map((member) => member.ended())])
    expect(groups.map(({ killedCount }) => killedCount)).toEqual([0, 0, 0])
    for (const at of cluster.members)
      await until(`${at.name} accepts a write`, () => cluster.ctl(['put', 'key', 'value'], { at }))
    expect(await client.get('kept')).toBeDefined()
  })
})
