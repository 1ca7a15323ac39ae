// Goal: the console works over TLS with a self-signed certificate, and under a proxy's subpath;
// other clients accept that certificate too. Method: one member with --auto-tls behind nginx as
// configured in docs/operate/proxies.md, with Chromium, curl, etcdctl and Node.js.
import type { ChildProcess } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBrowser } from '../support/clients/browser.js'
import { Cluster } from '../support/cluster.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { endingOf, spawnLogged } from '../support/member-process.js'
import { docsLocation, startNginx } from '../support/nginx.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

describeWith(['daemon', 'chromium', 'nginx', 'etcdctl'], 'the console with --auto-tls', () => {
  const flags = ['--auto-tls', '--peer-auto-tls']
  const cluster = new Cluster({ name: 'places', scheme: 'https', flags })
  let browser: Browser
  let proxy: ChildProcess
  let proxied = ''
  logsOnFailure(() => cluster)
  const url = (): string => cluster.members[0]?.clientUrl ?? ''
  const certificate = (): string =>
    join(cluster.members[0]?.dataDir ?? '', 'fixtures/client/cert.pem')
  const health = (): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const ca = readFileSync(certificate())
      get(`${url()}/health`, { ca }, (response) => {
        response.resume()
        resolve(response.statusCode)
      }).on('error', reject)
    })

  beforeAll(async () => {
    await cluster.startAll(['ours'])
    const nginx = await startNginx(cluster.directory, docsLocation(url()))
    proxy = nginx.process
    proxied = `${nginx.url}/etcd/console`
    browser = await startBrowser()
    await untilReady('the member is healthy', async () => (await health()) === 200)
  })
  afterAll(async () => {
    await browser?.close()
    proxy?.kill()
    if (proxy !== undefined) await endingOf(proxy)
    await cluster.destroy()
  })

  test('has a certificate that Go, curl and Node.js accept', async () => {
    const trusting = ['--cacert', certificate()]
    await mustEtcdctl({ endpoints: [url()], args: [...trusting, 'put', 'a', 'b'] })
    const log = join(cluster.directory, 'curl.log')
    const curl = spawnLogged(['curl', '-sSf', ...trusting, `${url()}/health`], {
      log,
      cwd: cluster.directory,
    })
    await endingOf(curl)
    expect(readFileSync(log, 'utf8')).toContain('"health":"true"')
  })

  test('opens over TLS and under a subpath, and shows live events', async () => {
    for (const address of [`${url()}/console/`, proxied]) {
      const page = await browser.newPage({ ignoreHTTPSErrors: true })
      const failures: string[] = []
      page.on('pageerror', ({ message }) => failures.push(message))
      await page.goto(address)
      await page.getByRole('cell', { name: 'this member' }).waitFor()
      await page.goto(`${page.url().replace(/#.*/, '')}#/watch?prefix=live&on=1`)
      await page.getByText('Watching since revision').waitFor()
      const put = ['--cacert', certificate(), 'put', 'live', address]
      await mustEtcdctl({ endpoints: [url()], args: put })
      await page.getByRole('cell', { name: address }).waitFor()
      expect(failures).toEqual([])
      await page.close()
    }
  })
})
