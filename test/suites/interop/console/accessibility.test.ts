// Goal: every console view is accessible to screen-reader and low-vision users. Method: run axe on
// each view and its dialogs, in the light and dark colour schemes.
import { readFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBrowser } from '../support/clients/browser.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'

/** Views that are not in the menu, or that show more at these URLs. */
const MORE = ['#/import', '#/watch?on=1', '#/keys?key=app/a', '#/keys?key=gone', '#/keys?find=a']
const FIND_ALL = `axe.run(document, { resultTypes: ['violations'] }).then(({ violations }) =>
  violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`

describeWith(['daemon', 'chromium'], 'console accessibility', () => {
  let cluster: Cluster
  let browser: Browser
  let axe = ''
  const url = (): string => cluster.members[0]?.clientUrl ?? ''
  const findings = async (page: Page): Promise<string[]> => {
    await page.evaluate(axe)
    return page.evaluate<string[]>(FIND_ALL)
  }
  const open = async (page: Page, address: string): Promise<void> => {
    await page.goto(`${url()}/console/${address}`)
    await page.locator('main h1').waitFor({ state: 'attached' })
    await page.locator('main [aria-busy]').first().waitFor({ state: 'detached' })
  }

  beforeAll(async () => {
    axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
    cluster = await Cluster.start({ name: 'console-axe', kinds: ['ours'] })
    const steps = [
      ['put', 'app/a', '{"a": 1}'],
      ['put', 'app/a', '{"a": 2}'],
      ['lease', 'grant', '600'],
      ['role', 'add', 'reader'],
      ['role', 'grant-permission', 'reader', 'read', 'app/a'],
    ]
    for (const step of steps) await cluster.ctl(step)
    browser = await startBrowser()
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test.each([
    'light',
    'dark',
  ] as const)('axe finds no violation in the %s colour scheme', async (colorScheme) => {
    const page = await browser.newPage({ colorScheme })
    page.setDefaultTimeout(20_000)
    await open(page, '')
    const menu = await page.getByRole('navigation', { name: 'Views' }).getByRole('link').all()
    const views = await Promise.all(menu.map((item) => item.getAttribute('href')))
    expect(views.length).toBeGreaterThan(5)
    for (const view of [...views, ...MORE]) {
      await open(page, view ?? '')
      expect(await findings(page), `${view}`).toEqual([])
    }
    await open(page, '#/keys?key=app/a')
    for (const name of [
      'Edit',
      'History',
      'New key…',
      'More',
      'Copy or move…',
      'More',
      'Delete all…',
    ]) {
      await page.getByRole('button', { name, exact: true }).click()
      // A dialog for many keys opens only after it has counted them.
      if (name.endsWith('…')) await page.getByRole('dialog').waitFor()
      await page.locator('main [aria-busy]').first().waitFor({ state: 'detached' })
      expect(await findings(page), name).toEqual([])
      if (name.endsWith('…')) await page.keyboard.press('Escape')
    }
    for (const name of ['More', 'Export as CSV']) await page.getByRole('button', { name }).click()
    await page.getByText('1 key exported').waitFor()
    expect(await findings(page), 'the list of jobs').toEqual([])
    await page.evaluate("document.querySelector('main').append(document.createElement('button'))")
    expect(await findings(page), 'a button without a name').toEqual([
      expect.stringMatching(/^button-name/),
    ])
    await page.close()
  })
})
