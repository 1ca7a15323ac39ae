// Goal: range responses larger than a small container's free memory arrive intact, and the member
// survives. Method: a 256 MiB cgroup, twenty 1 MB values, and several concurrent ranges, one of which
// is read slowly.
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import type { MemberOptions } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause } from '../interop/support/until.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'

const LIMIT_BYTES = 256 * 1024 ** 2
const VALUES = 20
const VALUE = 'v'.repeat(1_000_000)

const why = whyNoMemoryGroup()

describeWith(['daemon'], why === undefined ? 'lists' : `lists (${why})`, () => {
  let cluster: Cluster | undefined
  let group: MemoryGroup | undefined
  afterEach(async () => {
    await cluster?.destroy()
    group?.remove()
  })
  logsOnFailure(() => cluster)

  async function startMember(): Promise<{ url: string; killedCount: () => number }> {
    const small = new MemoryGroup('lists', LIMIT_BYTES)
    group = small
    const within = [...small.within, 'env', 'MALLOC_MMAP_THRESHOLD_=131072']
    const adapt = async (plan: MemberOptions) => ({ ...plan, within })
    cluster = new Cluster({ name: 'lists', flags: ['--enable-v2=true'], adapt })
    await cluster.startAll(['ours'])
    await cluster.healthy()
    const [member] = cluster.members
    if (member === undefined) throw new Error('no member')
    return { url: member.clientUrl, killedCount: () => small.killedCount }
  }

  /** Reads a response, with a pause after each chunk. */
  async function read(answer: Response, pauseMs: number): Promise<string> {
    const parts: Uint8Array[] = []
    for await (const part of answer.body ?? []) {
      parts.push(part)
      if (pauseMs > 0) await pause(pauseMs)
    }
    return Buffer.concat(parts).toString()
  }

  test.skipIf(why !== undefined)(
    'concurrent large ranges through the JSON gateway fit in a small container',
    { timeout: 120_000 },
    async () => {
      const { url, killedCount } = await startMember()
      const ask = (path: string, body: object): Promise<Response> =>
        fetch(`${url}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(body) })
      const value = btoa(VALUE)
      for (let at = 0; at < VALUES; at++) {
        const put = async (): Promise<boolean> =>
          (await ask('put', { key: btoa(`k${at}`), value })).ok
        while (!(await put())) await pause(200)
      }
      const list = async (pauseMs: number): Promise<number> => {
        const answer = await ask('range', { key: btoa('k'), range_end: btoa('l') })
        const { kvs } = JSON.parse(await read(answer, pauseMs)) as { kvs: { value: string }[] }
        return kvs.filter((kv) => kv.value === value).length
      }
      expect(await Promise.all([0, 0, 5, 0].map(list))).toEqual([VALUES, VALUES, VALUES, VALUES])
      expect(killedCount()).toBe(0)
    },
  )

  test.skipIf(why !== undefined)(
    'concurrent large v2 listings fit in a small container',
    { timeout: 120_000 },
    async () => {
      const { url, killedCount } = await startMember()
      for (let at = 0; at < VALUES; at++) {
        const body = new URLSearchParams({ value: VALUE })
        const put = (): Promise<Response> =>
          fetch(`${url}/v2/keys/d/${at}`, { method: 'PUT', body })
        while (!(await put()).ok) await pause(200)
      }
      const list = async (pauseMs: number): Promise<number> => {
        const answer = await fetch(`${url}/v2/keys/d`)
        const { node } = JSON.parse(await read(answer, pauseMs)) as {
          node: { nodes: { value: string }[] }
        }
        return node.nodes.filter((one) => one.value === VALUE).length
      }
      expect(await Promise.all([0, 0, 5, 0].map(list))).toEqual([VALUES, VALUES, VALUES, VALUES])
      expect(killedCount()).toBe(0)
    },
  )
})
