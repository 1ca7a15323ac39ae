// Goal: our client tells an invalid token from a missing permission, although etcd 3.4 rejects a
// watch in the same way for both. Method: count the logins while watches are denied, and let a
// password change invalidate the token in between.
import { expect, onTestFinished, test } from 'vitest'
import { connect, METHODS } from '../../../../src/client/index.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'

describeWith(['daemon', 'etcd', 'etcdctl'], 'a watch of our client', () => {
  test.each([
    'ours',
    'etcd',
  ] as const)('logs in to %s only if its token is invalid', async (kind) => {
    const flags = ['--bcrypt-cost=4']
    const cluster = await Cluster.start({ name: 'client-tokens', kinds: [kind], flags })
    onTestFinished(() => cluster.destroy())
    const clientOf = (user: string) => {
      const { endpoints } = cluster
      const client = connect({ endpoints, user, password: 'secret', timeoutMs: 30_000 })
      onTestFinished(() => client.close())
      return client
    }
    const root = clientOf('root')
    const { rpc } = root
    const fromRevision = await root.put('allowed', 'value')
    await rpc.call(METHODS.roleAdd, { name: 'ann' })
    await cluster.ctl(['role', 'grant-permission', 'ann', 'read', 'allowed'])
    for (const name of ['root', 'ann']) {
      await rpc.call(METHODS.userAdd, { name, password: 'secret' })
      await rpc.call(METHODS.userGrantRole, { user: name, role: name })
    }
    await rpc.call(METHODS.authEnable, {})

    const ann = clientOf('ann')
    const firstChange = async (key: string): Promise<unknown> => {
      for await (const { value } of ann.watch(key, { fromRevision })) return value
      return undefined
    }
    const expectDenial = (): Promise<unknown> =>
      expect(firstChange('other')).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
    const loginCount = async (): Promise<number> => {
      const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text()
      return Number(/grpc_server_started_total\{.*"Authenticate".*\} (\d+)/.exec(metrics)?.[1])
    }
    await ann.get('allowed')
    for (let round = 0; round < 3; round++) {
      const before = await loginCount()
      await Promise.all(Array.from({ length: 20 }, expectDenial))
      await expectDenial()
      expect((await loginCount()) - before).toBe(0)
      await rpc.call(METHODS.userChangePassword, { name: 'ann', password: 'secret' })
      expect(await firstChange('allowed')).toBe('value')
    }
  })
})
