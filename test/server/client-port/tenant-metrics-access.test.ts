// Goal: with authentication enabled, an anonymous client learns nothing about tenants from /metrics. Method: the route, with the
// auth state and the tokens of a member in memory.
import fastify from 'fastify'
import { expect, test } from 'vitest'
import { type OpsSource, registerHealthRoutes } from '../../../src/api/ops/ops-routes.js'
import { V3AuthState } from '../../../src/core/auth/v3-auth-state.js'
import { tenantMetricsAccess } from '../../../src/server/client-port/tenant-metrics-access.js'

test('the series of tenants need a valid token', async () => {
  const auth = new V3AuthState({ putAuth: () => undefined, deleteAuth: () => undefined })
  auth.addUser({ name: 'root', password: '', hashedPassword: '', options: { noPassword: true } })
  auth.grantRole('root', 'root')
  const invite = 'member-invite/a1/4000000000/'
  auth.addUser({ name: invite, password: '', hashedPassword: '', options: { noPassword: true } })
  const users: Record<string, string> = { valid: 'root', invited: invite }
  const read = (token: string, authRevision: number) =>
    token in users
      ? { kind: 'caller', caller: { username: users[token], authRevision } }
      : { kind: 'invalid' }
  const others = 'etcd_server_has_leader 1\n'
  const all = `etcd_server_tenant_keys{tenant="a"} 1\n${others}`
  const mayReadTenants = tenantMetricsAccess({ member: { auth }, tokens: { read } } as never, false)
  const app = fastify()
  registerHealthRoutes(app, { metricsText: async () => all, mayReadTenants } as OpsSource)
  const scrape = async (headers = {}) => (await app.inject({ url: '/metrics', headers })).payload
  expect(await scrape()).toBe(all)
  auth.enable()
  expect([await scrape(), await scrape({ authorization: 'wrong' })]).toEqual([others, others])
  expect(await scrape({ authorization: 'Bearer valid' })).toBe(all)
  expect(await scrape({ 'etcd-authorization': 'valid' })).toBe(all)
  expect(await scrape({ authorization: 'invited' })).toBe(others)
  await app.close()
})
