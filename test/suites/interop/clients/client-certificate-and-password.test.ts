// Goal: our client logs in after `auth enable`, although the server identifies it by its certificate
// and therefore does not ask for a token. Method: the certificate's name is no user, and each client
// learns of the change through another kind of call.
import { expect, onTestFinished, test } from 'vitest'
import { connect, METHODS, type SimpleClient } from '../../../../src/client/index.js'
import { Authority } from '../support/certificates.js'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'

const NAME = 'client-certificate-and-password'
const PATIENT = { timeoutMs: 30_000 }

async function startMember(kind: 'ours' | 'etcd' | 'etcd-3.7') {
  const authority = await Authority.create(temporaryDirectory(`${NAME}-ca`))
  const tls = { caFile: authority.caFile, ...(await authority.issue('nobody')) }
  const secureUrl = `https://127.0.0.1:${await freePort()}`
  const cluster = await Cluster.start({
    name: NAME,
    kinds: [kind],
    flags: [
      ...['--bcrypt-cost=4', '--client-cert-auth', `--trusted-ca-file=${tls.caFile}`],
      ...[`--cert-file=${tls.certFile}`, `--key-file=${tls.keyFile}`],
    ],
    adapt: async (planned) => ({
      ...planned,
      constantFlags: [`--listen-client-urls=${planned.clientUrl},${secureUrl}`],
    }),
  })
  onTestFinished(() => cluster.destroy())
  /** A client that has found authentication disabled. */
  const clientOf = async (user: string): Promise<SimpleClient> => {
    const client = connect({ endpoints: secureUrl, tls, user, password: 'secret', ...PATIENT })
    onTestFinished(() => client.close())
    await client.get('key')
    return client
  }
  const loginCount = async (): Promise<number> => {
    const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text()
    return Number(/grpc_server_started_total\{.*"Authenticate".*\} (\d+)/.exec(metrics)?.[1])
  }
  const { rpc } = await clientOf('root')
  for (const name of ['root', 'ann']) await rpc.call(METHODS.userAdd, { name, password: 'secret' })
  await rpc.call(METHODS.userGrantRole, { user: 'root', role: 'root' })
  return { clientOf, loginCount, enableAuth: () => rpc.call(METHODS.authEnable, {}) }
}

const firstOf = async <Item>(items: AsyncIterable<Item>): Promise<Item | undefined> =>
  (await items[Symbol.asyncIterator]().next()).value

describeWith(['daemon', 'etcd', 'etcdctl', 'etcd-3.7'], 'a client with a certificate', () => {
  test.each([
    'ours',
    'etcd',
    'etcd-3.7',
  ] as const)('logs in to %s once, after auth enable', async (kind) => {
    const { clientOf, loginCount, enableAuth } = await startMember(kind)
    const [writer, admin] = [await clientOf('root'), await clientOf('root')]
    const [newWatcher, rpcWatcher] = [await clientOf('root'), await clientOf('root')]
    const oldWatch = (await clientOf('root')).watch('key')
    await oldWatch.ready(PATIENT)
    const map = await (await clientOf('root')).liveMap('key')
    const ann = await clientOf('ann')

    const loginsWhileDisabled = await loginCount()
    await expect(admin.rpc.call(METHODS.userGet, { name: 'bob' })).rejects.toMatchObject({
      code: 'USER_NOT_FOUND',
    })
    expect(await loginCount()).toBeLessThanOrEqual(loginsWhileDisabled + 1)

    await enableAuth()
    const newWatch = newWatcher.watch('key')
    await newWatch.ready(PATIENT)
    const created = await rpcWatcher.rpc.watch({ key: Buffer.from('key') }).created()
    expect(created.canceled).toBe(false)
    await admin.rpc.call(METHODS.userList, {})
    await writer.put('key', 'new')
    for (const changes of [oldWatch, newWatch]) expect((await firstOf(changes))?.value).toBe('new')
    await expect.poll(() => map.get('key'), { timeout: PATIENT.timeoutMs }).toBe('new')

    const loginsBeforeDenials = await loginCount()
    const expectDenial = (call: Promise<unknown>): Promise<void> =>
      expect(call).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
    for (let round = 0; round < 3; round++) {
      const calls = Array.from({ length: 10 }, () => [ann.get('key'), firstOf(ann.watch('key'))])
      await Promise.all(calls.flat().map(expectDenial))
    }
    expect(await loginCount()).toBe(loginsBeforeDenials + 1)
  })
})
