// Goal: `etcdctl doctor` reports members with different data, and no others. Method: mixed clusters, with writes and compactions
// placed between the calls of the comparison; then a changed backend.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { EtcdClient } from '../../../../src/client/client.js'
import { METHODS } from '../../../../src/client/methods.js'
import { compareData } from '../../../../src/cmd/etcdctl/commands/doctor/compare-data.js'
import type { Observation } from '../../../../src/diagnosis/examination.js'
import { Operator } from '../../../cmd/etcdctl/pasted-command.js'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { damageStore } from '../support/damage-store.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const EQUAL = { unseen: [] }
/** etcd removes one row every 10 ms, so its compactions outlast a comparison. */
const SLOW_COMPACTION = '--experimental-compaction-batch-limit=1'
const bytes = (text: string): Uint8Array => Buffer.from(text)

for (const [older, newer] of sampled([
  ['etcd', 'etcd-3.5'],
  ['etcd-3.6', 'etcd-3.7'],
])) {
  describeWith(['daemon', 'etcdctl', older, newer], `ours, ${older} and ${newer}`, () => {
    let cluster: Cluster
    const clients = new Map<string, EtcdClient>()
    logsOnFailure(() => cluster)
    beforeAll(async () => {
      cluster = await Cluster.start({
        name: 'doctor-data',
        kinds: ['ours', older, newer],
        flags: ['--bcrypt-cost=4'],
        adapt: async (one) => (one.kind === older ? { ...one, flags: [SLOW_COMPACTION] } : one),
      })
    })
    afterAll(async () => {
      for (const client of clients.values()) await client.close()
      await cluster?.destroy()
    })

    const ours = () => cluster.member('ours1')
    function clientAt(endpoint = ours().clientUrl): EtcdClient {
      const client = clients.get(endpoint) ?? new EtcdClient({ endpoints: [endpoint] })
      clients.set(endpoint, client)
      return client
    }
    const put = (key = 'k', value = '') =>
      clientAt().call(METHODS.put, { key: bytes(key), value: bytes(value) })
    const catchUp = () =>
      Promise.all(
        cluster.endpoints.map((url) => clientAt(url).call(METHODS.range, { key: bytes('k') })),
      )

    async function compact(): Promise<void> {
      const [response] = await catchUp()
      await cluster.ctl(['compaction', String(response?.header?.revision)])
      await catchUp()
    }

    async function observe(): Promise<readonly Observation[]> {
      await catchUp()
      return Promise.all(
        cluster.members.map(async ({ name, clientUrl: endpoint }) => {
          const status = await clientAt(endpoint).call(METHODS.status, {})
          return { name, endpoint, status, member: { ID: status.header?.memberId } } as Observation
        }),
      )
    }

    /** Each action delays one hash call to our member, while the others have theirs already. */
    async function compare(actions: (() => Promise<unknown>)[] = [], timeoutMs = 50_000) {
      const connect = (endpoint: string): Pick<EtcdClient, 'call'> => ({
        call: async (method, request, options) => {
          if (Object.is(method, METHODS.hashKV) && endpoint === ours().clientUrl)
            await actions.shift()?.()
          return clientAt(endpoint).call(method, request, options)
        },
      })
      return compareData(await observe(), connect, timeoutMs)
    }

    test('writes and compactions are no difference', async () => {
      await put()
      expect(await compare([put, put])).toEqual(EQUAL)
      expect(await compare([() => put().then(compact)])).toEqual(EQUAL)
      for (let count = 0; count < 4; count += 1) await put()
      const revision = Number((await put()).header?.revision)
      const compactions = [4, 3, 2, 1].map(
        (age) => () => cluster.ctl(['compaction', String(revision - age)]).then(catchUp),
      )
      expect((await compare(compactions)).dataDifference).toBeUndefined()
    })

    test('a compaction of the newest revision, then a restart, is no difference', async () => {
      await put().then(compact)
      await ours().stop()
      ours().start()
      await cluster.healthy()
      expect(await compare()).toEqual(EQUAL)
    })

    test('an unfinished compaction without a live key is no difference', async () => {
      await Promise.all(Array.from({ length: 300 }, () => put()))
      await cluster.ctl(['del', 'k']).then(compact)
      expect(await compare()).toEqual(EQUAL)
    })

    test('a large backend of etcd is not hashed', async () => {
      const large = (await observe()).map(
        (one) => ({ ...one, status: { ...one.status, dbSizeInUse: 2e9 } }) as Observation,
      )
      const { unseen } = await compareData(large, () => expect.unreachable(), 1)
      expect(unseen).toEqual([expect.stringContaining('would stall the writes')])
    })

    test('a member that hangs ends the comparison without a verdict', async () => {
      const result = await compare([async () => ours().signal('SIGSTOP')], 300).finally(() =>
        ours().signal('SIGCONT'),
      )
      expect(result).toEqual({ unseen: [expect.stringContaining('consistency: timed out.')] })
      await cluster.healthy()
    })

    test('a changed key shows in the hashes, and its deletion in the revisions', async () => {
      await put('same-key')
      await catchUp()
      await ours().stop()
      await damageStore(ours(), { from: 'same-key', to: 'lost-key' })
      ours().start()
      await cluster.healthy()
      expect((await compare([put, put])).dataDifference).toMatch(/the hash is .*\d on ours1(;|$)/)
      await cluster.ctl(['del', 'same-key'])
      expect((await compare()).dataDifference).toMatch(/the revision is .*\d on ours1(;|$)/)
    })

    test('with authentication, root gets the finding, and another user the reason', async () => {
      for (const user of ['root', 'app'])
        await cluster.ctl(['user', 'add', `${user}:pw`], { at: ours() })
      await cluster.ctl(['user', 'grant-role', 'root', 'root'])
      // The revisions are equal again, so only the hashes differ.
      await cluster.ctl(['del', 'lost-key'])
      await cluster.ctl(['auth', 'enable'])
      const as = (user: string) =>
        new Operator(['--endpoints', ours().clientUrl, '--user', `${user}:pw`])
      const { commands } = await until('the finding', () => as('root').finding(/have diverged/))
      expect(commands).toEqual(Array(3).fill(expect.stringContaining(' snapshot save ')))
      await expect
        .poll(async () => (await as('app').ctl('doctor')).stdout, { timeout: 30_000 })
        .toContain('Data consistency: permission denied.')
    })
  })
}
