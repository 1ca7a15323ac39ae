// Goal: our client works with old and new servers, and over a slow link. Method: real members.
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { connect, METHODS, type SimpleClientOptions } from '../../../../src/client/index.js'
import { startTcpRelay } from '../../../client/tcp-relay.js'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'

const NAME = 'client-servers'
const PATIENT = { timeoutMs: 30_000 }
let cluster: Cluster

function clientOf(options: SimpleClientOptions = {}) {
  const client = connect({ endpoints: cluster.endpoints, ...PATIENT, ...options })
  onTestFinished(() => client.close())
  return client
}

describeWith(['daemon', 'etcd', 'etcdctl', 'etcd-3.7'], 'our client', () => {
  afterEach(() => cluster.destroy())

  test.each(
    sampled(['ours', 'etcd', 'etcd-3.7']),
  )('watches %s across auth enable', async (kind) => {
    cluster = await Cluster.start({ name: NAME, kinds: [kind], flags: ['--bcrypt-cost=4'] })
    const client = clientOf({ user: 'root', password: 'secret' })
    await client.rpc.call(METHODS.userAdd, { name: 'root', password: 'secret' })
    await client.rpc.call(METHODS.userGrantRole, { user: 'root', role: 'root' })
    const [before, map] = [client.watch('key'), await client.liveMap('key')]
    await client.rpc.call(METHODS.authEnable, {})
    const after = client.watch('key')
    await after.ready(PATIENT)
    await client.put('key', 'new')
    for (const changes of [before, after])
      expect((await changes[Symbol.asyncIterator]().next()).value?.value).toBe('new')
    await expect.poll(() => map.get('key'), { timeout: PATIENT.timeoutMs }).toBe('new')
  })

  test.each(
    sampled(['ours', 'etcd', 'etcd-3.7']),
  )('loses a deleted lock on %s, as a user who may access only that lock', async (kind) => {
    cluster = await Cluster.start({ name: NAME, kinds: [kind], flags: ['--bcrypt-cost=4'] })
    for (const line of [
      ...[
        'user add root:secret',
        'user grant-role root root',
        'user add ann:secret',
        'role add locker',
      ],
      ...[
        'role grant-permission locker readwrite job/ --prefix',
        'user grant-role ann locker',
        'auth enable',
      ],
    ])
      await cluster.ctl(line.split(' '))
    const client = clientOf({ user: 'ann', password: 'secret' })
    const lock = await client.lock('job', { ttlSeconds: 3600 })
    // A denied watch would abort `lost` with another reason.
    await new Promise((resolve) => setTimeout(resolve, 500))
    expect(lock.lost.aborted).toBe(false)
    await client.delete(lock.key)
    await expect.poll(() => lock.lost.reason?.message).toMatch(/deleted/)
  })

  test.each(sampled(['ours', 'etcd-3.7']))('passes a learner of %s', async (kind) => {
    cluster = await Cluster.start({ name: NAME, kinds: [kind] })
    const { clientUrl } = await cluster.add(kind, { isLearner: true })
    const alone = clientOf({ endpoints: clientUrl })
    await expect(alone.put('key', '')).rejects.toMatchObject({ code: 'LEARNER_RPC_NOT_SUPPORTED' })
    const endpoints = [clientUrl, ...cluster.endpoints]
    // After each call that succeeds, the learner is the next endpoint.
    const client = clientOf({ endpoints, user: 'ann', password: 'secret' })
    const lease = await client.lease(600)
    await client.rpc.keepAliveOnce(lease.id)
    const map = await client.liveMap('key')
    await client.put('key', 'new')
    await expect.poll(() => map.get('key'), { timeout: PATIENT.timeoutMs }).toBe('new')
    expect(lease.lost.aborted).toBe(false)
  })

  test('watches over two links with a round trip of 1.6 s', async () => {
    cluster = await Cluster.start({ name: NAME, kinds: ['ours'] })
    const urls = [...cluster.endpoints, ...cluster.endpoints]
    const relays = await Promise.all(urls.map((url) => startTcpRelay(url, 1600)))
    for (const { stop } of relays) onTestFinished(stop)
    const changes = clientOf({ endpoints: relays.map(({ url }) => url) }).watch('key')
    await changes.ready(PATIENT)
    await clientOf().put('key', 'new')
    expect((await changes[Symbol.asyncIterator]().next()).value?.value).toBe('new')
  })
})
