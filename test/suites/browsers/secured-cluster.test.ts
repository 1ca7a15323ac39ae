// Goal: the console works with mutual TLS between clients and peers, and with JWT tokens. Method:
// Chromium with a client certificate, and two members.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, test } from 'vitest'
import { Authority } from '../interop/support/certificates.js'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { until, untilReady } from '../interop/support/until.js'
import { ConsoleTab } from './console-tab.js'

describeWith(['daemon', 'chromium', 'etcdctl'], 'the console of a secured cluster', () => {
  const flags = ['--bcrypt-cost=4']
  let cluster: Cluster
  let browser: Browser
  let tab: ConsoleTab
  let tlsFlags: string[]

  const ctl = (line: string) =>
    cluster.ctl([...tlsFlags, ...line.split(' ')], { at: cluster.member('ours2') })

  beforeAll(async () => {
    cluster = new Cluster({ name: 'secured', scheme: 'https', flags })
    const authority = await Authority.create(cluster.directory)
    const [server, client] = [await authority.issue('member'), await authority.issue('root')]
    const secret = join(cluster.directory, 'secret')
    writeFileSync(secret, 'a secret of the test, long enough for HS256')
    flags.push(`--auth-token=jwt,sign-method=HS256,priv-key=${secret},ttl=10m`)
    for (const side of ['--', '--peer-'])
      flags.push(
        `${side}cert-file=${server.certFile}`,
        `${side}key-file=${server.keyFile}`,
        `${side}trusted-ca-file=${authority.caFile}`,
        `${side}client-cert-auth`,
      )
    tlsFlags = ['--cacert', authority.caFile, '--cert', client.certFile, '--key', client.keyFile]
    await cluster.startAll(['ours', 'ours'])
    await untilReady('the cluster serves', () => ctl('put app/a 1'), 60_000)
    for (const line of ['user add root:pw', 'auth enable']) await ctl(line)
    browser = await startBrowser()
    const origin = cluster.member('ours1').clientUrl
    const clientCertificates = [{ origin, certPath: client.certFile, keyPath: client.keyFile }]
    const context = await browser.newContext({ ignoreHTTPSErrors: true, clientCertificates })
    tab = await ConsoleTab.open(context, origin, 'cluster')
    await tab.signIn('root', 'pw')
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test("shows the other member's diagnosis, clients and slow requests", async () => {
    await tab.see(/^healthy$/)
    await tab.see('Checked at')
    await tab.keepPicture('secured cluster')
    await tab.go('charts')
    await tab.press('Show')
    await tab.row('app/a').getByText('ours2').first().waitFor()
    await tab.press('Show clients')
    await until(
      'the client of the other member is listed',
      async () => {
        await ctl('put app/a 2')
        await tab.press('Refresh clients')
        return tab.row('grpc-go').getByText('CN=root').first().isVisible()
      },
      60_000,
    )
    await tab.page.getByRole('region', { name: 'Busiest clients' }).scrollIntoViewIfNeeded()
    await tab.keepPicture('busiest clients')
    await tab.row('grpc-go').first().waitFor({ state: 'detached' })
  })

  test('asks for a new token after a change of roles, and then watches', async () => {
    await tab.go('users')
    await ctl('role add app')
    await tab.row('app').waitFor()
    await tab.go('watch?prefix=app/')
    await tab.see('The session of root has ended')
    await tab.signIn('root', 'pw')
    await tab.see('Watching since')
    await ctl('put app/b 1')
    await tab.see('app/b')
  })

  test('undoes a deletion', async () => {
    await tab.go('keys?prefix=app/')
    for (const name of ['More', 'Delete all…']) await tab.press(name)
    await tab.submit('Delete', { 'Type 2 to confirm': '2' })
    await tab.press('Undo…')
    await tab.submit('Undo')
    await tab.see('The changes to 2 keys were undone.')
    await tab.page.getByRole('treeitem', { name: 'b', exact: true }).waitFor()
    await tab.keepPicture('jobs after an undo')
  })
})
