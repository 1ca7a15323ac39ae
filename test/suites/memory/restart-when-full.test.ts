// Goal: a member starts from every state that it could reach, under the same memory limit.
// Method: in a cgroup, fill a member with one shape of data until it rejects writes. Restart it
// after SIGKILL and after SIGTERM. After each restart, a learner with the same limit receives the
// state as a snapshot: first while it is empty, and then while it holds an older copy of the state.
// FULL_MEBIBYTES sets the limit, FULL_SHAPES a list of shapes or `all`, and FULL_PADDING=0 makes the
// items as small and as many as they usually are.
import { expect, onTestFinished, test } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { sampled } from '../../support/sampled.js'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import type { MemberOptions, MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause, until } from '../interop/support/until.js'
import { type FillStep, SHAPES, type Shape } from './support/data-shapes.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'

const MEBIBYTES = Number(process.env.FULL_MEBIBYTES ?? 512)
/** Longer keys, values and names fill the member sooner. */
const PADDING = Number(process.env.FULL_PADDING ?? 2000)
const WRITERS = 3
/** The member is full when it has rejected all writes for this long, ms. */
const FULL_AFTER_MS = 2000
const START_MS = 180_000
const SNAPSHOT_COUNT = 20
const FLAGS = ['--enable-v2=true', '--unsafe-no-fsync']
/** With these flags, a member that misses `SNAPSHOT_COUNT` entries needs a snapshot. */
const SHORT_LOG_FLAGS = [`--snapshot-count=${SNAPSHOT_COUNT}`, '--snapshot-catchup-entries=1']
/** As the command `etcd` sets the allocator, and as the manual sizes the heap. */
const environment = {
  MALLOC_MMAP_THRESHOLD_: '131072',
  NODE_OPTIONS: `--max-old-space-size=${MEBIBYTES / 2}`,
}

function chosenShapes(names = process.env.FULL_SHAPES): readonly Shape[] {
  if (names === undefined) return sampled(['leased', 'lease-per-key', 'v2', 'users'])
  return (names === 'all' ? Object.keys(SHAPES) : names.split(',')) as Shape[]
}

async function fill(client: SimpleClient, url: string, addData: FillStep): Promise<void> {
  let step = 0
  let rejectedSinceMs = Number.POSITIVE_INFINITY
  const write = async (): Promise<void> => {
    while (Date.now() - rejectedSinceMs < FULL_AFTER_MS) {
      try {
        await addData({ client, url, padding: PADDING }, step++)
        rejectedSinceMs = Number.POSITIVE_INFINITY
      } catch (error) {
        if (!String(error).includes('too many requests')) throw error
        rejectedSinceMs = Math.min(rejectedSinceMs, Date.now())
        await pause(100)
      }
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, write))
}

/** Runs `action`, and waits until the member logs the message once more. Fails if it exits. */
async function untilLogged(member: MemberProcess, message: string, action?: () => unknown) {
  const start = member.log().length
  await action?.()
  const isLogged = (): boolean => member.log().includes(message, start)
  await until(message, () => isLogged() || !member.isRunning, START_MS)
  expect(isLogged() && member.isRunning, `${member.name} runs, and logs "${message}"`).toBe(true)
}

/** What a restart and a snapshot must preserve. */
async function contentOf({ clientUrl }: MemberProcess): Promise<readonly string[]> {
  const metrics = await (await fetch(`${clientUrl}/metrics`)).text()
  const v2Index = (await fetch(`${clientUrl}/v2/keys/none`)).headers.get('x-etcd-index')
  const counts = /^etcd_debugging_(mvcc_keys_total|mvcc_current_revision|auth_revision) .*/gm
  return [...(metrics.match(counts) ?? []), `has v2 keys: ${Number(v2Index) > 1000}`]
}

describeWith(['daemon'], `a full member of ${MEBIBYTES} MiB`, () => {
  let cluster: Cluster | undefined
  logsOnFailure(() => cluster)

  test.skipIf(whyNoMemoryGroup() !== undefined).each(chosenShapes())(
    'starts, and is received as a snapshot: %s',
    { timeout: 1_800_000 },
    async (shape) => {
      const groups: MemoryGroup[] = []
      const adapt = async (plan: MemberOptions): Promise<MemberOptions> => {
        const group = new MemoryGroup(`full-${plan.name}`, MEBIBYTES * 1024 ** 2)
        groups.push(group)
        return { ...plan, environment, within: group.within }
      }
      const started = await Cluster.start({ name: 'full', kinds: ['ours'], flags: FLAGS, adapt })
      cluster = started
      onTestFinished(async () => {
        await started.destroy()
        for (const group of groups) group.remove()
      })
      const leader = started.member('ours1')
      const client = connect({ endpoints: [leader.clientUrl], timeoutMs: 60_000 })
      onTestFinished(() => client.close())
      await fill(client, leader.clientUrl, SHAPES[shape])
      const content = await contentOf(leader)
      expect(content).toHaveLength(4)

      const restartLeader = async (stop: 'kill' | 'stop'): Promise<void> => {
        await leader[stop]()
        const flags = [...FLAGS, ...SHORT_LOG_FLAGS]
        await untilLogged(leader, 'ready to serve client requests', () => leader.start(flags))
        expect(await contentOf(leader)).toEqual(content)
        await untilLogged(leader, 'compacted Raft logs', async () => {
          for (let at = 0; at <= 2 * SNAPSHOT_COUNT; at++)
            await client.rpc.call(METHODS.deleteRange, { key: Buffer.from('none') })
        })
      }
      await restartLeader('kill')
      const learner = await started.add('ours', { isLearner: true })
      await untilLogged(learner, 'ready to serve client requests')
      expect(learner.log()).toContain('applied snapshot')
      expect(await contentOf(learner)).toEqual(content)

      await learner.stop()
      await restartLeader('stop')
      await untilLogged(learner, 'applied snapshot', () => learner.start())
      expect(await contentOf(learner)).toEqual(content)
      expect(groups.map(({ killedCount }) => killedCount)).toEqual([0, 0])
    },
  )
})
