// Goal: what the console claims about watches, leases and space is what the member says now.
// Method: Chromium with one member, also through nginx, while other clients change the state.
import type { Browser, BrowserContext } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { endingOf } from '../interop/support/member-process.js'
import { docsLocation, startNginx } from '../interop/support/nginx.js'
import { describeWith } from '../interop/support/requirements.js'
import { putMany } from '../interop/support/scenarios/many-keys.js'
import { until } from '../interop/support/until.js'
import { ConsoleTab } from './console-tab.js'

const QUOTA_BYTES = 8 * 1024 ** 2
const base64 = (text: string): string => Buffer.from(text).toString('base64')

describeWith(['daemon', 'chromium', 'etcdctl', 'nginx'], 'the claims of the console', () => {
  let cluster: Cluster
  let browser: Browser
  let context: BrowserContext

  const url = (): string => cluster.endpoints[0] ?? ''
  const open = (address: string) => ConsoleTab.open(context, url(), address)
  const call = async (path: string, body: object) => {
    const response = await fetch(`${url()}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    return (await response.json()) as { header?: { revision: string }; message?: string }
  }
  /** Resolves to the revision of the write; NaN if it was rejected. */
  const put = async (key: string, value = ''): Promise<number> =>
    Number((await call('kv/put', { key: base64(key), value: base64(value) })).header?.revision)

  beforeAll(async () => {
    const flags = [`--quota-backend-bytes=${QUOTA_BYTES}`, '--auto-disarm-nospace=false']
    cluster = await Cluster.start({ name: 'claims', kinds: ['ours'], flags })
    browser = await startBrowser()
  })
  beforeEach(async () => {
    context = await browser.newContext()
  })
  afterEach(() => context.close())
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test('a watch keeps its gap visible, and dates only live events', async () => {
    const first = await put('w/compacted')
    await put('w/compacted')
    const kept = await put('w/replayed')
    await call('kv/compaction', { revision: kept })
    await put('other')
    const tab = await open(`watch?prefix=w/&rev=${first}`)
    await tab.row('w/replayed').getByText('earlier').waitFor()
    await put('w/live')
    await tab
      .row('w/live')
      .getByText(/^\d\d:\d\d:\d\d$/)
      .waitFor()
    await tab.see(`Watching since revision ${kept}.`)
    await putMany(cluster, { prefix: 'w/', count: 600 })
    await tab.see('Only the latest 500 of 602 events are kept.')
    await tab.see(`compacted before the watch received them: ${first} to ${kept - 1}.`)
    await tab.keepPicture('watch with a gap')
  })

  test('a watch takes a time of day for a time', async () => {
    const tab = await open('watch')
    const watchFrom = async (text: string): Promise<void> => {
      await tab.page.getByLabel('From revision').fill(text)
      await tab.press('Watch')
    }
    await watchFrom(new Date(Date.now() - 3_600_000).toTimeString().slice(0, 5))
    await tab.see('No revision is known for')
    await watchFrom('1e3')
    await tab.see('Enter a revision number, or a time')
    await watchFrom('900')
    await tab.see('events before revision 900 will not be shown')
  })

  test.each([
    ['with', (location: string) => location],
    ['without', (location: string) => location.replace(/.*(Upgrade|Connection).*\n/g, '')],
  ])('a watch through nginx %s WebSockets loses no event to its timeout', async (name, adapt) => {
    const directives = `proxy_read_timeout 2s; ${adapt(docsLocation(url()))}`
    const nginx = await startNginx(cluster.directory, directives)
    onTestFinished(async () => {
      nginx.process.kill()
      await endingOf(nginx.process)
    })
    await until('nginx listens', async () => (await fetch(`${nginx.url}/etcd/version`)).ok)
    const tab = await ConsoleTab.open(context, `${nginx.url}/etcd`, `watch?prefix=${name}/&rev=0`)
    await tab.see('The connection was lost.')
    const missed = await put(`${name}/missed`)
    await tab.see(`${name}/missed`)
    await tab.see(`Watching since revision ${missed}.`)
    await put(`${name}/next`)
    await tab.see(`${name}/next`)
    expect(await tab.row(`${name}/`).count()).toBe(2)
  })

  test('a lease has expired only when the member says so', async () => {
    await call('lease/grant', { ID: 0xabc, TTL: 5 })
    const keepAlive = setInterval(() => void call('lease/keepalive', { ID: 0xabc }), 300)
    onTestFinished(() => clearInterval(keepAlive))
    const tab = await open('leases?id=abc')
    const lease = tab.page.getByRole('region', { name: 'Selected lease' })
    await lease.getByText('0000000000000abc').waitFor()
    await tab.keepPicture('selected lease')
    // The first TTL runs out meanwhile.
    await tab.page.waitForTimeout(6000)
    expect(await tab.content()).not.toContain('expired')
    clearInterval(keepAlive)
    await tab.see('This lease has expired')
  })

  test('the slowest requests include a failed read', async () => {
    await until('the read is among the slowest', async () => {
      await call('kv/range', { key: base64('future'), revision: 1_000_000 })
      return JSON.stringify(await call('overview/slow-requests', {})).includes(base64('future'))
    })
    const tab = await open('charts')
    await tab.press('Show')
    await tab.row('future').getByText('failed').first().waitFor()
  })

  test('Compact, the diagnosis and Disarm lead out of NOSPACE', async () => {
    const tab = await open('maintenance')
    const compact = async (): Promise<void> => {
      const { header } = await call('maintenance/status', {})
      await tab.press('Compact…')
      expect(await tab.dialog.getByLabel('Up to revision').inputValue()).toBe(header?.revision)
      await tab.submit('Compact')
      await tab.untilReloaded()
    }
    await tab.see('Compact…')
    // A tombstone contains its key, so long keys leave large tombstones.
    for (let at = 0; await put(`full/${at}${'k'.repeat(100_000)}`); at++);
    await cluster.ctl(['del', '--prefix', 'full/'])
    await compact()
    await tab.see(/Live keys take only about .* The rest is probably tombstones/)
    await tab.keepPicture('tombstones')
    await cluster.ctl(['del', 'other'])
    await call('maintenance/alarm', { action: 'ACTIVATE', memberID: 1, alarm: 'NOSPACE' })
    await compact()
    await tab.see('Disarm all…')
    await tab.page.getByRole('button', { name: 'Disarm…' }).first().click()
    await tab.see('Writes will still be rejected')
    await tab.keepPicture('disarm one alarm')
    await tab.submit('Cancel')
    await tab.press('Disarm all…')
    await tab.submit('Disarm')
    await tab.page.getByRole('heading', { name: 'Alarms' }).waitFor({ state: 'detached' })
    expect(await put('again')).toBeGreaterThan(0)
  })
})
