// Goal: the manual's two procedures with `etcdctl clients` find their client, and only for an
// administrator. Method: real clients of in-process members with mTLS and authentication.
import { expect, test } from 'vitest'
import { METHODS } from '../../../../src/client/methods.js'
import { issue } from '../../../platform/tls/issuer.js'
import { startSecureCluster } from './secure-cluster.js'

const key = Buffer.from('key')
const value = Buffer.alloc(30_000)
const plain = () => ({})

test('the client that overloads another member comes first, and a stopped member is named', async () => {
  const { members, urls, app, browser, root, connect, etcdctl } = await startSecureCluster(
    plain,
    plain,
    plain,
  )
  const flooder = connect(app, { endpoints: urls.slice(1, 2) })
  await flooder.call(METHODS.put, { key, value })
  let isFlooding = true
  const flood = (async () => {
    while (isFlooding) await flooder.call(METHODS.range, { key, serializable: true })
  })()
  const byCertificate = await etcdctl(root, 'clients')
  const byPassword = await etcdctl(browser, '--user', 'admin:pw', 'clients', '-w', 'json')
  const top = await etcdctl(root, 'top', '--once', '--interval', '100ms')
  isFlooding = false
  await flood
  expect(byCertificate).toMatchObject({ code: 0, stderr: '' })
  expect(byCertificate.stdout.split('\n').slice(1, 3)).toEqual([
    expect.stringMatching(/^app +127\.0\.0\.1 /),
    expect.stringMatching(/^ {2}127\.0\.0\.1:\d+ to m2; .*CN=app; issuer CN=etcd-ca; expires 2/),
  ])
  expect(byCertificate.stdout.match(/remembers all clients since its start/g)).toHaveLength(3)
  expect(byPassword).toMatchObject({ code: 0, stderr: '' })
  expect(JSON.parse(byPassword.stdout)).toMatchObject({ isComplete: true })
  expect(JSON.parse(byPassword.stdout).groups[0]).toMatchObject({ user: 'app', connections: 1 })
  expect(top.stdout).toMatch(/Busiest clients.*\nUSER .*\napp +127\.0\.0\.1 /)

  const denied = await etcdctl(app, 'clients')
  expect(denied).toMatchObject({ code: 1, stdout: '' })
  expect(denied.stderr).toContain('permission denied')
  const deniedTop = await etcdctl(app, 'top', '--once', '--interval', '100ms')
  expect(deniedTop.stdout).toContain('Busiest clients are not known: permission denied')

  await members[2]?.stop()
  const partial = await etcdctl(root, 'clients', '--command-timeout', '2s')
  expect(partial).toMatchObject({ code: 1, stderr: 'Error: the list may lack clients of m3\n' })
  expect(partial.stdout).toContain(`m3 is not listed: no response from ${urls[2]}`)
})

test('a client that used the old CA once is found, although the new CA has the same name', async () => {
  const { ca, app, file, etcdctl, fetchText } = await startSecureCluster(plain)
  const newCa = await issue('etcd-ca', { authority: true })
  const root = await issue('root', {}, newCa)
  file('ca.crt', ca.cert + newCa.cert)
  const old = ['clients', '--issued-by', file('old-ca.crt', ca.cert)]
  await fetchText(app, '/version', { headers: { 'user-agent': 'cron\x9b2J' } })
  await fetchText(await issue('x\x1b[2J', {}, newCa), '/version', {})
  const found = await etcdctl(root, ...old)
  expect(found.code).toBe(0)
  expect(found.stdout).toMatch(/left \S+ ago; cron.*; certificate CN=app;/)
  expect(found.stdout).not.toContain('CN=x')
  for (const format of ['simple', 'table', 'json']) {
    const { stdout } = await etcdctl(root, 'clients', '-w', format)
    expect(stdout).toMatch(/CN=x\\(x|u00)1b\[2J/)
    expect(stdout).not.toMatch(/[^\n\P{Cc}]/u)
  }
  await expect
    .poll(async () => (await etcdctl(root, ...old, '--since', '1ms')).stdout)
    .toMatch(/^No clients found/)
  const tooLong = await etcdctl(root, ...old, '--since', '24h')
  expect(tooLong).toMatchObject({ code: 1, stderr: 'Error: the list may lack clients of m1\n' })
  expect((await etcdctl(root, 'clients', '--issued-by', file('empty', ''))).stderr).toContain(
    'has no PEM certificate',
  )
})

test("root's certificate lists nothing through the gateway, because a proxy may have it", async () => {
  const { root, send } = await startSecureCluster(plain)
  for (const part of ['slow-requests', 'clients', 'settings']) {
    const response = await send(root, `/v3/overview/${part}`, { method: 'POST' }, '{}')
    expect(response.resume().statusCode).toBe(400)
  }
})
