// Goal: a member in a small container rejects writes before it runs out of memory, and restarts on
// its data. Method: V8 configured as for 128 MB, a low limit, and puts until they are rejected;
// then kill -9 and a restart.
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { describeWith } from '../support/requirements.js'

const base64 = (text: string): string => Buffer.from(text).toString('base64')
/** Client threads count toward the limit, even while they are idle. */
const THREAD_BYTES = 30_000_000 * Number(process.env.INTEROP_CLIENT_THREADS ?? 0)

describeWith(['daemon', 'etcdctl'], 'a memory limit', () => {
  let cluster: Cluster | undefined
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test.each([
    { full: 'process', limitBytes: 75_000_000, v8: '--max-semi-space-size=1', keyBytes: 0 },
    { full: 'V8 heap', limitBytes: 2 ** 29, v8: '--max-semi-space-size=16', keyBytes: 4000 },
  ])('rejects writes when keys fill the $full', async ({ limitBytes, v8, keyBytes }) => {
    const within = ['env', `NODE_OPTIONS=--max-old-space-size=64 ${v8}`]
    const flags = [`--memory-limit=${limitBytes + THREAD_BYTES}`]
    const of = new Cluster({ name: 'memory', flags, adapt: async (plan) => ({ ...plan, within }) })
    cluster = of
    await of.startAll(['ours'])
    await of.healthy()
    const [member] = of.members
    if (member === undefined) throw new Error('no member')
    const value = base64('v'.repeat(1000))
    /** A transaction with a hundred keys. */
    const put = async (batch: number): Promise<string | undefined> => {
      const success = Array.from({ length: 100 }, (_, at) => ({
        request_put: { key: base64(`key/${batch}/${at}`.padEnd(keyBytes, 'k')), value },
      }))
      const body = JSON.stringify({ success })
      const answer = await fetch(`${member.clientUrl}/v3/kv/txn`, { method: 'POST', body })
      return answer.ok ? undefined : await answer.text()
    }
    let count = 0
    let refusal: string | undefined
    while (refusal === undefined && count < 3000) {
      refusal = await put(count)
      if (refusal === undefined) count++
    }
    expect(refusal).toContain('etcdserver: too many requests')
    const keyCount = async (): Promise<string | undefined> => {
      const range = { key: base64('key/'), range_end: base64('key0'), count_only: true }
      const url = `${member.clientUrl}/v3/kv/range`
      const answer = await fetch(url, { method: 'POST', body: JSON.stringify(range) })
      return ((await answer.json()) as { count?: string }).count
    }
    expect(await keyCount()).toBe(String(count * 100))
    expect(await of.ctl(['del', 'key/0/0'.padEnd(keyBytes, 'k')])).toBe('1')

    await member.restart()
    await of.healthy()
    expect(await keyCount()).toBe(String(count * 100 - 1))
  })
})
