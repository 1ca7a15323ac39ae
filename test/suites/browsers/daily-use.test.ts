// Goal: value rendering, key search and key moves, which unit tests cover, also work in the page.
// Method: Chromium with one member.
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { putMany } from '../interop/support/scenarios/many-keys.js'
import { keepPicture } from './pictures.js'

describeWith(['daemon', 'chromium', 'etcdctl'], 'the console in daily use', () => {
  let cluster: Cluster
  let browser: Browser
  let page: Page

  const open = (address: string) => page.goto(`${cluster.endpoints[0]}/console/#/${address}`)
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
  const see = (text: string) => page.getByText(text).filter({ visible: true }).first().waitFor()

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'daily-use', kinds: ['ours'] })
    await putMany(cluster, { prefix: 'app/', count: 10 })
    browser = await startBrowser()
    page = await browser.newPage({ colorScheme: 'dark' })
    page.setDefaultTimeout(60_000)
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test.each([
    ['JSON', '{"created": 1700000000}', '[data-meaning="2023-11-14 22:13:20 UTC"]'],
    ['YAML', 'name: web\nlease:\n  ttl: 3600\n', '[data-meaning="1 h"]'],
    ['TOML', '[server]\nname = "web"\nport = 80\n', '.in-string'],
    ['XML', '<server name="web"><port>80</port></server>', '.in-string'],
    ['Protobuf', '\n\x06server\x10\x05', '.in-number'],
  ])('shows the parts of %s', async (name, value, part) => {
    await cluster.ctl(['put', name, value])
    await open(`keys?key=${name}`)
    await page.getByRole('heading', { name }).waitFor()
    await page.locator(`.value ${part}`).first().waitFor()
    keepPicture(`value ${name}`, await page.screenshot())
  })

  test("indicates a truncated value, in Watch and on the key's page", async () => {
    await open('watch?prefix=long&on=1')
    await see('Watching since revision')
    await cluster.ctl(['put', 'long', 'word '.repeat(20_000)])
    await page.getByRole('link', { name: /^show all/ }).click()
    await see('Showing the first 65,536 of 100,000 characters.')
  })

  test('jumps to a key by name, and keeps its pin across a reload', async () => {
    await open('keys')
    await page.getByLabel('Key or prefix').fill('app/00004')
    await page.locator('datalist [value="app/00004"]').waitFor({ state: 'attached' })
    await page.keyboard.press('Enter')
    await see('"number": 4')
    await press('Pin')
    await page.reload()
    await page.getByText('Pinned and recent').click()
    await page.getByRole('list', { name: 'Pinned' }).getByText('app/00004').waitFor()
  })

  test('sorts by last modification, and moves a prefix', async () => {
    await cluster.ctl(['put', 'app/00006', 'newest'])
    await open('keys?prefix=app/')
    await page.getByLabel('Sort').selectOption('changed')
    await press('Find')
    await see('10 of 10 keys found')
    expect(await page.locator('[data-row]').first().innerText()).toContain('00006')
    await press('More')
    await press('Copy or move…')
    await page.getByLabel('New prefix').fill('moved/')
    await page.getByLabel('Move: delete the original keys').check()
    await press('Copy or move')
    await see('10 keys moved.')
    expect(await cluster.ctl(['get', '--prefix', 'app/'])).toBe('')
    expect(await cluster.ctl(['get', '--print-value-only', 'moved/00006'])).toBe('newest')
  })
})
