// Goal: with v3 authentication and little memory, garbage does not shrink the quota of anonymous v2
// writes, and a flood of them does not block v3 writes. Method: a limit of 256 MiB; root writes
// while anonymous clients rewrite one key within the quota, and then add keys beyond it.
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { onlyLong } from '../interop/support/long-run.js'
import type { MemberOptions } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'

const WRITER_COUNT = 8
/** The last 1,000 events take 20 MB, which is just within the guaranteed quota. */
const BODY = new URLSearchParams({ value: 'v'.repeat(20_000) }).toString()

describeWith(['daemon', 'etcdctl'], 'anonymous v2 writes', () => {
  let cluster: Cluster | undefined
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test.each([
    5000,
    ...onlyLong(20_000),
  ])('%d rewrites of one key succeed, and a flood leaves memory for v3 writes', {
    timeout: 600_000,
  }, async (rewriteCount) => {
    // As the command `etcd` sets it.
    const environment = { MALLOC_MMAP_THRESHOLD_: '131072' }
    const adapt = async (plan: MemberOptions) => ({ ...plan, environment })
    const flags = [`--memory-limit=${256 * 1024 ** 2}`, '--bcrypt-cost=4']
    cluster = await Cluster.start({ name: 'v2-quota', kinds: ['ours'], flags, adapt })
    const [url] = cluster.endpoints
    for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
      await cluster.ctl(line.split(' '))
    const post = (path: string, body: object, headers = {}) =>
      fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), headers })
    const login = await post('auth/authenticate', { name: 'root', password: 'secret' })
    const { token: authorization } = (await login.json()) as { token: string }

    /** The distinct outcomes of `count` v2 writes, and of the v3 writes among them. */
    async function outcomesOf(count: number, keyOf: (at: number) => string): Promise<string[]> {
      const outcomes = new Set<string>()
      const record = async (api: string, response: Response): Promise<void> => {
        const text = await response.text()
        const failure = text.includes('their share of memory') ? 'over quota' : text
        outcomes.add(`${api} ${response.ok ? 'ok' : failure}`)
      }
      const headers = { 'content-type': 'application/x-www-form-urlencoded' }
      let next = 0
      const write = async (): Promise<void> => {
        for (let at = next++; at < count; at = next++) {
          const init = { method: 'PUT', body: BODY, headers }
          await record('v2', await fetch(`${url}/v2/keys/${keyOf(at)}`, init))
          if (at % 50 === 0)
            await record('v3', await post('kv/put', { key: 'aw==' }, { authorization }))
        }
      }
      await Promise.all(Array.from({ length: WRITER_COUNT }, write))
      return [...outcomes].sort()
    }

    expect(await outcomesOf(rewriteCount, () => 'key')).toEqual(['v2 ok', 'v3 ok'])
    expect(await outcomesOf(4000, String)).toEqual(['v2 ok', 'v2 over quota', 'v3 ok'])
  })
})
