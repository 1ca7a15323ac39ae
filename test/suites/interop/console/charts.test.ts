// Goal: the console shows the last hour of all members, space usage and slow requests. Method:
// Chromium on the first of three members, of which the last is killed; then with authentication.
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBrowser } from '../support/clients/browser.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const HOSTILE = '<img src=x onerror="window.hit=1">'
const base64 = (text: string): string => Buffer.from(text).toString('base64')

describeWith(['daemon', 'chromium'], 'the charts of three members', () => {
  let cluster: Cluster
  let browser: Browser
  let page: Page
  /** Calls that the page made, by their path after `/v3/`. */
  const asked: string[] = []
  const failures: string[] = []

  const url = (): string => cluster.members[0]?.clientUrl ?? ''
  const call = async (path: string, body: unknown): Promise<void> => {
    const response = await fetch(`${url()}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    expect(response.status, await response.text()).toBe(200)
  }
  const open = (address: string) => page.goto(`${url()}/console/${address}`)
  const see = (text: string | RegExp) =>
    page.locator('main').getByText(text).filter({ visible: true }).first().waitFor()
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
  const card = (title: string) =>
    page.locator('section').filter({ has: page.getByRole('heading', { name: title, exact: true }) })
  const width = () => page.evaluate<number>('document.documentElement.scrollWidth')

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'charts', kinds: ['ours', 'ours', 'ours'] })
    browser = await startBrowser()
    page = await browser.newPage({ viewport: { width: 1280, height: 800 } })
    page.setDefaultTimeout(60_000)
    page.on('pageerror', ({ message }) => failures.push(message))
    page.on('request', (request) => asked.push(request.url().split('/v3/')[1] ?? ''))
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test('counts keys only on request, and shows 0 for an empty store', async () => {
    await open('#/space')
    await see('Counts the current keys')
    await page.getByRole('button', { name: 'Count' }).waitFor()
    expect(asked).not.toContain('overview/space')
    await press('Count')
    await see('0 keys use 0 B.')
  })

  test('shows space usage by prefix, and opens a folder', async () => {
    for (let from = 0; from < 2000; from += 100) {
      const success = Array.from({ length: 100 }, (_, at) => ({
        request_put: {
          key: base64(`/registry/pods/space-${from}/${at}`),
          value: base64('x'.repeat(500)),
        },
      }))
      await call('kv/txn', { success })
    }
    await call('kv/put', { key: base64(`${HOSTILE}/a`), value: '' })
    await press('Count')
    await see(/^2,001 keys use 1\.\d MiB\. The database has/)
    const first = page.getByRole('row').nth(1)
    expect(await first.innerText()).toMatch(/^\/registry\/pods\/\s+2,000\s.*100\.0 %$/s)
    await page.getByRole('link', { name: `${HOSTILE.slice(0, 10)}` }).waitFor()
    await page.getByRole('link', { name: '/registry/pods/' }).click()
    await page.getByRole('link', { name: '/registry/pods/space-1900/' }).waitFor()
    await see(/^2,000 keys use/)
  })

  test('shows the last hour of each member, also as text and as a table', async () => {
    await open('#/charts')
    for (const { name } of cluster.members)
      await card('Database')
        .getByRole('img', { name: new RegExp(`${name}: [\\d.]+ MiB at`) })
        .waitFor()
    const chartWidth = async () =>
      (await card('Database').locator('canvas').boundingBox())?.width ?? 0
    const small = await chartWidth()
    await press('Enlarge Database')
    await expect.poll(chartWidth, { timeout: 60_000 }).toBeGreaterThan(1.5 * small)
    await card('Database').locator('.u-over').hover()
    await card('Database')
      .getByText(/^\d\d:\d\d:\d\d$/)
      .waitFor()
    await press('Shrink Database')
    await card('Watchers').locator('summary').focus()
    await page.keyboard.press('Enter')
    const table = card('Watchers').getByRole('table')
    await table.waitFor()
    expect(await table.getByRole('row').count()).toBe(13)
    await press('Show')
    await page.getByRole('cell', { name: 'Txn with 100 operations' }).first().waitFor()
    await page.getByRole('link', { name: '/registry/pods/space-' }).first().waitFor()
    const other = cluster.members[1]?.clientUrl
    const headers = { 'User-Agent': '<img src=x>' }
    const watch = { method: 'POST', headers, body: '{"create_request":{"key":"YQ=="}}' }
    const { body } = await fetch(`${other}/v3/watch`, watch)
    await press('Show clients')
    await card('Busiest clients')
      .getByRole('row', { name: /^anonymous 127\.0\.0\.1 .*<img src=x>/ })
      .waitFor()
    await body?.cancel()
    await page.locator('h1').click()
    await page.keyboard.press('9')
    await page.getByRole('heading', { name: 'Space', exact: true }).waitFor()
    await page.keyboard.press('8')
    await page.getByRole('heading', { name: 'Charts of the last hour' }).waitFor()
  })

  test('restores keys to a past time in a browser that was not open then', async () => {
    const key = '/registry/pods/space-0/1'
    const revision = String(Math.max(...(await cluster.status()).map((row) => row.revision)))
    await until(
      'the member has noted the revision',
      async () => {
        const answer = await fetch(`${url()}/v3/overview/revisions`, { method: 'POST', body: '{}' })
        const { marks = [] } = (await answer.json()) as { marks?: Record<string, string>[] }
        return marks.some((mark) => mark.revision === revision && Number(mark.age_ms) > 1000)
      },
      60_000,
    )
    const timeMs = Math.ceil(Date.now() / 1000) * 1000
    await until('that second has passed', () => Date.now() > timeMs)
    await call('kv/put', { key: base64(key), value: base64('later') })
    const other = await browser.newPage()
    await other.goto(`${url()}/console/#/keys?prefix=/registry/pods/space-0/`)
    const show = async (ms: number): Promise<void> => {
      await other.getByLabel('At revision').fill(new Date(ms).toTimeString().slice(0, 8))
      await other.keyboard.press('Enter')
    }
    await show(timeMs - 3_600_000)
    await other.getByText(/^No revision is known for .* The earliest known time is/).waitFor()
    // A slow response makes the observation too imprecise to use, so the user retries.
    await until(
      'the time leads to the revision',
      async () => {
        await show(timeMs)
        await other.getByText(`Revision ${revision} is the state`).waitFor({ timeout: 5000 })
        return true
      },
      60_000,
    )
    await other.getByRole('button', { name: 'Restore all…' }).click()
    await other.getByRole('dialog').getByText(`Revision ${revision} is the state`).waitFor()
    await other.getByLabel('Type 1 to confirm').fill('1')
    await other.getByRole('button', { name: 'Restore', exact: true }).click()
    await other.getByText('1 key restored.').waitFor()
    expect(await cluster.ctl(['get', '--print-value-only', key])).toBe('x'.repeat(500))
    await other.close()
  })

  test('ends the line of a member that is down, and continues the others', async () => {
    const third = cluster.members[2]
    const name = third?.name ?? ''
    const image = card('Memory').getByRole('img', { name: new RegExp(`${name}: [\\d.]+ MiB`) })
    await image.waitFor()
    await third?.kill()
    await see(`No response from ${name}.`)
    await card('Memory').getByText('unreachable', { exact: true }).waitFor()
    expect(await image.count()).toBe(1)
    // A newly opened page has no data for that member, and draws nothing.
    await page.reload()
    await see(`No response from ${name}.`)
    await card('Memory')
      .getByRole('img', { name: `${name}: no data` })
      .waitFor()
    await press('Show')
    await see(`${name} is not responding.`)
    await press('Show clients')
    await card('Busiest clients').getByText(`${name} is not responding.`).waitFor()
  })

  test('fits a phone screen', async () => {
    await page.setViewportSize({ width: 400, height: 800 })
    await expect.poll(width, { timeout: 60_000 }).toBeLessThanOrEqual(400)
    await open('#/space?on=1')
    await see('2,001 keys')
    expect(await width()).toBeLessThanOrEqual(400)
    await page.setViewportSize({ width: 1280, height: 800 })
  })

  test('with authentication, shows metrics to all users, and keys only to those who may read them', async () => {
    for (const name of ['root', 'eve']) await call('auth/user/add', { name, password: 'pw' })
    await call('auth/user/grant', { user: 'root', role: 'root' })
    await call('auth/enable', {})
    await open('#/charts')
    await page.getByLabel('User', { exact: true }).fill('eve')
    await page.getByLabel('Password').fill('pw')
    await press('Sign in')
    await card('Memory').getByRole('img').first().waitFor()
    await press('Show')
    await see('Your user has no permission for this.')
    await open('#/space?on=1')
    await see('Your user has no permission for this.')
    await press('Sign out')
    await page.getByLabel('User', { exact: true }).fill('root')
    await page.getByLabel('Password').fill('pw')
    await press('Sign in')
    // Signing out has removed the previous user's parameters from the address.
    await page.getByRole('button', { name: 'Sign out' }).waitFor()
    await open('#/space?on=1')
    await see('2,001 keys')
    expect(failures).toEqual([])
    expect(await page.locator('img').count()).toBe(0)
  })
})
