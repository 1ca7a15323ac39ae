// Goal: a cluster of 1.2.0 with v3 authentication and anonymous v2 clients can be upgraded by the
// documented steps without a failed request. Method: v2 clients write and read on each member, and
// leave a member before it restarts, as a load balancer makes them do.
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import type { MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import { restartAs } from './support/versions.js'

const OLD = 'released-1.2.0'
/** Rounds of requests that each client completes between two steps. */
const ROUNDS_BETWEEN = 10

/** Writes a counter and reads it back, by a watch and by a quorum read, until it is stopped. */
class V2Client {
  readonly failures: string[] = []
  rounds = 0
  headers: Readonly<Record<string, string>> = {}
  readonly #url: string
  #running: Promise<void> | undefined
  #isWanted = false

  constructor({ clientUrl, name }: MemberProcess) {
    this.#url = `${clientUrl}/v2/keys/${name}`
  }

  start(): void {
    this.#isWanted = true
    this.#running = this.#run()
  }

  async stop(): Promise<void> {
    this.#isWanted = false
    await this.#running
  }

  async #run(): Promise<void> {
    for (; this.#isWanted; this.rounds++) {
      try {
        const { modifiedIndex } = await this.#send('PUT', `value=${this.rounds}`)
        await this.#send('GET', `wait=true&waitIndex=${modifiedIndex}`)
        await this.#send('GET', 'quorum=true')
      } catch (error) {
        this.failures.push(String(error))
      }
    }
  }

  async #send(method: string, query: string): Promise<{ modifiedIndex: number }> {
    const response = await fetch(`${this.#url}?${query}`, { method, headers: this.headers })
    const body = await response.text()
    const { node } = JSON.parse(body)
    if (node?.value !== String(this.rounds)) throw new Error(`${method} ${query}: ${body}`)
    return node
  }
}

describeWith(['daemon', 'etcdctl', `etcd-${OLD}`], 'v2 clients under v3 authentication', () => {
  let cluster: Cluster | undefined
  let clients: readonly V2Client[] = []
  afterEach(async () => {
    await Promise.all(clients.map((client) => client.stop()))
    await cluster?.destroy()
  })
  logsOnFailure(() => cluster)

  async function untilProgress(): Promise<void> {
    for (const client of clients) {
      const target = client.rounds + ROUNDS_BETWEEN
      await until('requests continue', () => client.rounds > target, 60_000)
    }
  }

  test('see no failure during an upgrade from 1.2.0', async () => {
    cluster = await Cluster.start({ name: 'v2-upgrade', kinds: [OLD, OLD, OLD] })
    await cluster.versioned()
    const leader = await cluster.leader()
    for (const name of ['root', 'v2']) await cluster.ctl(['user', 'add', `${name}:secret`])
    await cluster.ctl(['role', 'add', 'root'])
    await cluster.ctl(['user', 'grant-role', 'root', 'root'])
    await cluster.ctl(['auth', 'enable'])
    clients = cluster.members.map((member) => new V2Client(member))
    for (const client of clients) client.start()
    await untilProgress()

    // Step 1: check that nobody has enabled v2 authentication.
    const state = await fetch(`${leader.clientUrl}/v2/auth/enable`)
    expect(await state.json()).toEqual({ enabled: false })
    // Step 2: give the clients a user with the root role. 1.2.0 ignores their credentials.
    await cluster.ctl(['--user=root:secret', 'user', 'grant-role', 'v2', 'root'])
    for (const client of clients) client.headers = { authorization: `Basic ${btoa('v2:secret')}` }
    await untilProgress()
    // Step 3: restart one member at a time, the leader last.
    for (const member of [...cluster.members.filter((one) => one !== leader), leader]) {
      const client = clients[cluster.members.indexOf(member)]
      await client?.stop()
      await member.stop()
      await restartAs(cluster, member, 'ours')
      client?.start()
      await untilProgress()
      expect((await fetch(`${member.clientUrl}/v2/keys/`)).status).toBe(401)
    }

    expect(clients.flatMap(({ failures }) => failures)).toEqual([])
  })
})
