// Goal: no write is lost in the fair queue, and a shutdown responds to the queued writes. Method: a
// daemon, one client with 600 puts of 32 KiB at once, and another that writes a little all the time.
import { afterEach, expect, test } from 'vitest'
import { prefixEnd, V3Client } from '../support/clients/v3-client.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import type { MemberOptions } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const PUTS = 600
const VALUE = 'v'.repeat(32 * 1024)
const STOPPED = '14 UNAVAILABLE: etcdserver: server stopped'
const WAITING = { timeout: 20_000 }

describeWith(['daemon'], 'a burst of large puts', () => {
  let cluster: Cluster | undefined
  let end = (): void => undefined
  afterEach(async () => {
    end()
    await cluster?.destroy()
  })
  logsOnFailure(() => cluster)

  async function begin(flags: readonly string[]) {
    // Slows the apply, because nothing is queued while the member keeps up with its client.
    const environment = { GOFAIL_FAILPOINTS: 'beforeApplyOneEntryNormal=sleep(3)' }
    const adapt = async (plan: MemberOptions) => ({ ...plan, environment })
    cluster = new Cluster({ name: 'fair-queuing', flags, adapt })
    await cluster.startAll(['ours'])
    await cluster.healthy()
    const [member] = cluster.members
    if (member === undefined) throw new Error('no member')
    const noisy = new V3Client(member.clientUrl)
    // Through the gateway: clients of grpc-js would share one connection, and count as one.
    // As transactions, so that the metric of received puts counts only the large ones.
    const body = JSON.stringify({ success: [{ request_put: { key: btoa('quiet') } }] })
    const put = (): Promise<string> =>
      fetch(`${member.clientUrl}/v3/kv/txn`, { method: 'POST', body }).then((response) =>
        response.text(),
      )
    await put()
    const timer = setInterval(() => put().catch(String), 50)
    end = () => {
      clearInterval(timer)
      noisy.close()
    }
    const puts = Array.from({ length: PUTS }, (_, at) =>
      noisy.put(`noisy/${at}`, VALUE, 60_000).then(
        () => 'written',
        (error: Error) => error.message,
      ),
    )
    const count = async (): Promise<number> => {
      const reader = new V3Client(member.clientUrl)
      const all = { key: 'noisy/', range_end: prefixEnd('noisy/'), count_only: true }
      return Number((await reader.range(all).finally(() => reader.close())).count)
    }
    return { member, outcomes: Promise.all(puts), count }
  }

  test.each([0, 2])('is applied completely, with %i client threads', async (threads) => {
    // The election timeout extends the request timeout, which a busy machine would reach.
    const flags = [`--client-threads=${threads}`, '--election-timeout=10000']
    const { outcomes, count } = await begin(flags)
    expect(new Set(await outcomes)).toEqual(new Set(['written']))
    expect(await count()).toBe(PUTS)
  })

  test('gets a response to every put when the member shuts down', async () => {
    const { member, outcomes, count } = await begin([])
    // A put that has not arrived yet would fail with its connection.
    const arrived = async (): Promise<number> => {
      const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text()
      return Number(/^grpc_server_msg_received_total\{.*"Put".*\} (\d+)$/m.exec(metrics)?.[1])
    }
    await expect.poll(arrived, WAITING).toBe(PUTS)
    await member.stop()
    const ended = await outcomes
    expect(ended.filter((outcome) => outcome !== 'written' && outcome !== STOPPED)).toEqual([])
    member.start()
    await cluster?.healthy()
    expect(await count()).toBeGreaterThanOrEqual(ended.filter((one) => one === 'written').length)
  })
})
