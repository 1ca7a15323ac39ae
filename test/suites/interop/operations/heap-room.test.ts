// Goal: the heap gets headroom during large writes, and loses it afterwards. Method: a server that
// logs each V8 flag change, and a client with large puts.
import { afterEach, expect, test } from 'vitest'
import { V3Client } from '../support/clients/v3-client.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import type { MemberOptions } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const VALUE = 'v'.repeat(128 * 1024)
const ROUNDS_MAX = 500
const LIGHT_LOAD_PERCENT = 100
const REPORTER = `import v8 from 'node:v8'
  const set = v8.setFlagsFromString
  v8.setFlagsFromString = (flag) => (console.error(flag), set(flag))`

describeWith(['daemon'], 'the heap of a member', () => {
  let cluster: Cluster | undefined
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test('gets headroom during large puts, and loses it when they end', async () => {
    const environment = { NODE_OPTIONS: `--import=data:text/javascript;base64,${btoa(REPORTER)}` }
    const adapt = async (plan: MemberOptions) => ({ ...plan, environment })
    cluster = new Cluster({ name: 'heap-room', adapt })
    await cluster.startAll(['ours'])
    await cluster.healthy()
    const [member] = cluster.members
    if (member === undefined) throw new Error('no member')
    const percents = (): number[] =>
      Array.from(member.log().matchAll(/--heap-growing-percent=(\d+)/g), ([, text]) => Number(text))
    const client = new V3Client(member.clientUrl)
    for (
      let round = 0;
      round < ROUNDS_MAX && Math.max(...percents()) <= LIGHT_LOAD_PERCENT;
      round++
    )
      await Promise.all(Array.from({ length: 16 }, () => client.put('large', VALUE, 60_000)))
    client.close()
    expect(Math.max(...percents())).toBeGreaterThan(LIGHT_LOAD_PERCENT)
    await expect.poll(() => percents().at(-1), { timeout: 30_000 }).toBe(LIGHT_LOAD_PERCENT)
  })
})
