// Goal: every console view works in every cluster state. Method: Chromium with three members and 0,
// 10 and 50,000 keys, then with one member down, then with authentication. Each view is opened at
// desktop and phone widths, and traversed with the Tab key.
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { putMany } from '../interop/support/scenarios/many-keys.js'
import { keepPicture } from './pictures.js'

/** Each view, and what it shows once it has its data. */
const VIEWS = {
  cluster: /this member/,
  keys: /^app\/$|no keys/i,
  'keys?key=app/00003': /"number"|does not exist/i,
  'keys?find=3&in=values': /keys? found/,
  'watch?on=1': /Watching since revision/,
  leases: /no leases/i,
  users: /Authentication (en|dis)abled/,
  maintenance: /Download a snapshot/,
  v2: /New directory…/,
  charts: /MiB/,
  'space?on=1': /keys use/,
  import: /Preview/,
}
const WIDTHS = [1280, 400]
const TAB_STOPS_MAX = 60
/** The controls that a mouse can use. A tree is one tab stop, regardless of its content. */
const CONTROLS = `[...document.querySelectorAll('a[href], button, input, select, textarea, summary')]
  .filter((one) => one.checkVisibility() && !one.disabled && !one.closest('[role=tree]'))`
/** Views are re-rendered, so a control is identified by its text. */
const NAME_OF = "((one) => [one.tagName, one.id, one.ariaLabel ?? one.textContent].join(' '))"

describeWith(['daemon', 'chromium', 'etcdctl'], 'every view of the console', () => {
  let cluster: Cluster
  let browser: Browser
  let page: Page
  const complaints: string[] = []

  const url = (): string => cluster.members[0]?.clientUrl ?? ''
  const see = (text: string | RegExp) =>
    page.locator('main').getByText(text).filter({ visible: true }).first().waitFor()

  /** The controls that one cycle of the Tab key does not reach. */
  const unreached = async (): Promise<string[]> => {
    const left = new Set(await page.evaluate<string[]>(`${CONTROLS}.map(${NAME_OF})`))
    await page.locator('.skip').focus()
    for (let stops = 0; stops < TAB_STOPS_MAX && left.size > 0; stops++) {
      left.delete(await page.evaluate<string>(`${NAME_OF}(document.activeElement)`))
      await page.keyboard.press('Tab')
    }
    return [...left]
  }
  const visitAll = async (state: string): Promise<void> => {
    for (const [view, text] of Object.entries(VIEWS)) {
      await page.goto(`${url()}/console/#/${view}`)
      await see(text)
      await page.locator('main [aria-busy]').first().waitFor({ state: 'detached' })
      for (const width of WIDTHS) {
        const place = `${state} ${width} ${view}`
        await page.setViewportSize({ width, height: 800 })
        await page.evaluate('document.activeElement.blur(), scrollTo(0, 0)')
        keepPicture(place, await page.screenshot())
        const taken = await page.evaluate<number>('document.documentElement.scrollWidth')
        expect.soft(taken, place).toBeLessThanOrEqual(width)
        expect.soft(await unreached(), place).toEqual([])
      }
      await page.setViewportSize({ width: 1280, height: 800 })
      expect.soft(await page.locator('main .state.failure').allInnerTexts(), view).toEqual([])
      // The watch would list the keys of the next test, which are more than one cycle's tab stops.
      if (view.startsWith('watch')) await page.getByRole('button', { name: 'Stop' }).click()
    }
    expect(complaints).toEqual([])
  }

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'every-view', kinds: ['ours', 'ours', 'ours'] })
    browser = await startBrowser()
    page = await browser.newPage()
    page.setDefaultTimeout(60_000)
    page.on('pageerror', ({ message }) => complaints.push(message))
    page.on('request', (request) => {
      if (!request.url().startsWith(url())) complaints.push(`asked ${request.url()}`)
    })
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test.each([0, 10, 50_000])('every view works with %i keys', async (count) => {
    await putMany(cluster, { prefix: 'app/', count })
    await visitAll(`${count} keys`)
  })

  test('every view works with one member down', async () => {
    await cluster.members[2]?.kill()
    await cluster.healthy()
    await page.goto(`${url()}/console/#/cluster`)
    await see('1 of 3 members unreachable')
    await visitAll('one down')
  })

  test('every view works with authentication, after a login by keyboard', async () => {
    await cluster.ctl(['user', 'add', 'root:secret'])
    await cluster.ctl(['auth', 'enable'])
    await page.reload()
    await page.getByRole('dialog').waitFor()
    for (const key of [...'root', 'Tab', ...'secret', 'Enter']) await page.keyboard.press(key)
    await page.getByRole('button', { name: 'Sign out' }).waitFor()
    await visitAll('users')
  })
})
