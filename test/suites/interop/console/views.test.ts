// Goal: the console explains cluster problems, renders stored values, and works by keyboard, on a
// phone and on a slow connection. Method: Chromium on the first of three members, while the others
// are killed.
import type { Browser, Page, Request } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBrowser } from '../support/clients/browser.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'

const KEYS = 1500
const VIEWS = [
  ...['cluster', 'keys', 'watch?on=1', 'leases', 'users', 'maintenance', 'v2', 'charts'],
  'space?on=1',
]
const WIRE_BYTES_MAX = 150_000
const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64')

/** A field whose value is shorter than 128 bytes. */
const field = (number: number, value: string): string =>
  String.fromCharCode(number * 8 + 2, value.length) + value
const configMap = [
  field(1, field(1, 'v1') + field(2, 'ConfigMap')),
  field(2, field(1, field(1, 'dns') + field(3, 'kube')) + field(2, field(1, 'a') + field(2, 'b'))),
].join('')

describeWith(['daemon', 'chromium'], 'the console of three members', () => {
  let cluster: Cluster
  let browser: Browser
  let page: Page

  const url = (): string => cluster.members[0]?.clientUrl ?? ''
  const call = async (path: string, body: unknown): Promise<void> => {
    const response = await fetch(`${url()}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    expect(response.status, await response.text()).toBe(200)
  }
  const put = (key: string, value: string) =>
    call('kv/put', { key: base64(key), value: base64(value) })
  const open = (address: string) => page.goto(`${url()}/console/${address}`)
  const see = (text: string) =>
    page.locator('main, dialog').getByText(text).filter({ visible: true }).first().waitFor()
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
  /** The role, or the tag, and the text of the element that has the focus. */
  const focused = () =>
    page.evaluate<string>(
      `[document.activeElement.role ?? document.activeElement.tagName,
        document.activeElement.textContent].join(' ')`,
    )

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'console-views', kinds: ['ours', 'ours', 'ours'] })
    browser = await startBrowser()
    page = await browser.newPage({ viewport: { width: 1280, height: 800 } })
    page.setDefaultTimeout(30_000)
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test('shows its layout before its script has loaded, and is small', async () => {
    const finished: Request[] = []
    const slow = await browser.newPage()
    let arrive: () => void = () => undefined
    const arrival = new Promise<void>((resolve) => {
      arrive = resolve
    })
    await slow.route('**/console.js', async (route) => {
      await arrival
      await route.continue()
    })
    slow.on('requestfinished', (request) => {
      if (request.url().includes('/console/')) finished.push(request)
    })
    await slow.goto(`${url()}/console/`, { waitUntil: 'commit' })
    await slow.getByText('Loading the console…').waitFor()
    expect(await slow.getByRole('link', { name: 'Maintenance' }).isVisible()).toBe(true)
    arrive()
    await slow.getByText('healthy', { exact: true }).waitFor()
    let bytes = 0
    for (const request of finished) bytes += (await request.sizes()).responseBodySize
    expect(bytes).toBeGreaterThan(10_000)
    expect(bytes).toBeLessThan(WIRE_BYTES_MAX)
    await slow.close()
  })

  test('shows Kubernetes objects read-only, and fits hex rows to the width', async () => {
    await put('registry/configmaps/kube/dns', `k8s\0${configMap}`)
    await open('#/keys?key=registry/configmaps/kube/dns')
    await see('ConfigMap kube/dns')
    await see('namespace: kube')
    await see('kubectl edit configmap/dns -n kube')
    expect(await page.getByRole('button', { name: 'Edit' }).count()).toBe(0)
    await press('Hex')
    const width = await page
      .getByLabel('Value', { exact: true })
      .evaluate((element) => element.scrollWidth - element.clientWidth)
    expect(width).toBe(0)
  })

  test('has one tab stop for the key tree, followed by the value', async () => {
    for (let from = 0; from < KEYS; from += 100) {
      const success = Array.from({ length: 100 }, (_, at) => ({
        request_put: { key: base64(`many/${String(from + at).padStart(4, '0')}`), value: 'eA==' },
      }))
      await call('kv/txn', { success })
    }
    await open('#/keys?prefix=many/')
    await page.getByRole('treeitem', { name: '0000' }).waitFor()
    await page.getByRole('button', { name: 'More', exact: true }).focus()
    for (let stops = 0; !(await focused()).startsWith('treeitem'); stops++) {
      expect(stops).toBeLessThan(4)
      await page.keyboard.press('Tab')
    }
    await page.keyboard.press('ArrowDown')
    await page.keyboard.press('ArrowDown')
    expect(await focused()).toBe('treeitem 0002')
    await page.keyboard.type('0050')
    expect(await focused()).toBe('treeitem 0050')
    await page.keyboard.press('Enter')
    await page.getByRole('heading', { name: 'many/0050' }).waitFor()
    await page.getByLabel('Value', { exact: true }).waitFor()
    await page.keyboard.press('Tab')
    expect(await focused()).toBe('region x')
    await page.keyboard.press('?')
    await see('Show only this folder')
    await page.keyboard.press('Escape')
  })

  test('finds keys by a part of their value, and restores what was deleted', async () => {
    await put('team/a', 'the needle')
    await put('team/b', 'hay')
    await open('#/keys?prefix=team/')
    await page.getByLabel('Find', { exact: true }).fill('NEEDLE')
    await page.getByLabel('Search in', { exact: true }).selectOption('values')
    await press('Find')
    await see('1 of 2 keys found.')
    await open('#/keys?prefix=team/')
    await press('More')
    await press('Delete all…')
    await page.getByLabel('Type 2 to confirm').fill('2')
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await press('Undo…')
    await see('2 keys deleted by the job')
    await press('Undo')
    await page.getByRole('treeitem', { name: 'b' }).waitFor()
  })

  test('a key list shows the preview, size and lease, and Watch follows its prefix', async () => {
    await call('lease/grant', { ID: '255', TTL: '3600' })
    await call('kv/put', { key: base64('held/a'), value: base64('<b>first</b>'), lease: '255' })
    await open('#/keys?prefix=held/&key=held/a')
    const row = (summary: string) => page.locator(`[role=treeitem][aria-description="${summary}"]`)
    await row('<b>first</b>, lease ff, 12 B').waitFor()
    await put('held/a', 'second')
    await row('second, 6 B').waitFor()
    await page.getByRole('navigation', { name: 'Views' }).getByText('Watch').click()
    await see('Watching since revision')
    expect(await page.getByLabel('Prefix').inputValue()).toBe('held/')
  })

  test('the menu of the Keys view works with the keyboard alone', async () => {
    await open('#/keys?prefix=held/')
    const removeAll = page.getByRole('button', { name: 'Delete all…' })
    await page.getByRole('button', { name: 'More', exact: true }).focus()
    expect(await removeAll.isVisible()).toBe(false)
    for (const key of ['Enter', 'Tab', 'ArrowDown']) await page.keyboard.press(key)
    expect(await focused()).toMatch(/Export as JSON$/)
    for (const key of ['Escape', 'ArrowUp', 'Enter']) await page.keyboard.press(key)
    await page.getByRole('dialog').waitFor()
    await page.keyboard.press('Escape')
    expect(await focused()).toMatch(/More$/)
    for (const key of ['ArrowUp', 'Tab']) await page.keyboard.press(key)
    expect(await removeAll.isVisible()).toBe(false)
  })

  test('a switch hides the value previews of every list, also after a reload', async () => {
    await put('hidden/a', 'password')
    await fetch(`${cluster.members[0]?.clientUrl}/v2/keys/a?value=password`, { method: 'PUT' })
    const previews = page.getByRole('checkbox', { name: 'Value previews' })
    await open('#/keys?prefix=hidden/')
    await see('password')
    await previews.uncheck()
    await page.locator('[role=treeitem][aria-description="8 B"]').waitFor()
    await page.reload()
    const lists = ['keys?prefix=hidden/', 'keys?find=pass&in=values', 'watch?prefix=hidden/&rev=1']
    for (const view of [...lists, 'v2']) {
      await open(`#/${view}`)
      await page.locator('main').getByText('password').first().waitFor({ state: 'attached' })
      expect(await page.locator('main').innerText(), view).not.toContain('password')
    }
    await previews.check()
    await see('password')
  })

  test('has no view that is wider than a phone screen', async () => {
    await page.setViewportSize({ width: 400, height: 800 })
    for (const view of [...VIEWS, 'keys?key=registry/configmaps/kube/dns']) {
      await open(`#/${view}`)
      await page.locator('main :is(h1, h2)').first().waitFor({ state: 'attached' })
      const width = await page.evaluate<number>('document.documentElement.scrollWidth')
      expect(width, view).toBeLessThanOrEqual(400)
    }
    await page.setViewportSize({ width: 1280, height: 800 })
  })

  test('shows which members are down, and what a quorum needs', async () => {
    const [, second, third] = cluster.members
    await open('#/cluster')
    await see('healthy')
    await third?.kill()
    await see('1 of 3 members unreachable')
    await page.getByRole('cell', { name: 'unreachable', exact: true }).waitFor()
    await page.locator('.findings').getByText(`${third?.name}:`, { exact: true }).first().waitFor()
    await second?.kill()
    await see('There is no quorum')
    await open('#/keys?prefix=team/')
    await see('run "etcdutl rescue"')
    await page.getByRole('link', { name: 'Read from this member only' }).click()
    await page.getByRole('treeitem', { name: 'b' }).waitFor()
    await see('the needle')
    await page.getByLabel('Find', { exact: true }).fill('b')
    await press('Find')
    await see('1 of 2 keys found.')
    await open('#/watch')
    await see('This member has no leader, so it receives no changes.')
    await open('#/maintenance')
    await see('This member has no leader.')
  })
})
