// Goal: the console changes single v3 and v2 keys only as asked, and what it shows of them is true
// and current. Method: Chromium and a real member, with concurrent writes and lost responses.
import type { Browser, Request } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { putMany } from '../interop/support/scenarios/many-keys.js'
import { ConsoleUser } from './console-user.js'
import { keepPicture } from './pictures.js'

describeWith(['daemon', 'chromium', 'etcdctl'], 'single keys in the console', () => {
  let cluster: Cluster
  let browser: Browser
  let user: ConsoleUser

  const put = (key: string, value: string) => cluster.ctl(['put', key, value])
  const stored = (key: string) => cluster.ctl(['get', '--print-value-only', key])
  const v2 = async (method: string, path: string) => {
    const response = await fetch(`${cluster.endpoints[0]}/v2/keys/${path}`, { method })
    type Node = { value?: string; ttl?: number; expiration?: string }
    return ((await response.json()) as { node?: Node }).node
  }
  const field = (name: string) => user.page.getByRole('textbox', { name, exact: true })
  const picture = async (name: string) => keepPicture(name, await user.page.screenshot())

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'console-keys', kinds: ['ours'] })
    await putMany(cluster, { prefix: 'many/', count: 1000 })
    browser = await startBrowser()
  })
  beforeEach(async () => {
    user = await ConsoleUser.start(browser, cluster.endpoints[0] ?? '')
  })
  afterEach(() => user.stop())
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test('a key is created, saved, deleted and restored, although each response is lost', async () => {
    await user.open('keys?prefix=/f/')
    await user.see('No keys have this prefix.')
    await user.page.keyboard.press('n')
    await user.page.keyboard.type('kb')
    await user.loseResponse({})
    await user.confirm('Create')
    await user.page.getByRole('heading', { name: '/f/kb', exact: true }).waitFor()
    await user.press('Edit')
    await user.page.getByLabel('New value').fill('mine')
    await user.press('Review changes')
    await user.loseResponse({}, () => put('/f/kb', 'later'))
    await user.press('Save')
    await user.see('Saved at revision')
    await user.page.locator('.value').getByText('later').waitFor()
    await user.press('Delete…')
    await user.loseResponse({})
    await user.confirm('Delete')
    await user.see('The key was deleted.')
    await user.press('Find its last value')
    await user.loseResponse({})
    await user.press('Restore')
    await user.see('The key was restored.')
    expect(await stored('/f/kb')).toBe('later')
  })

  test('a history continues before a deletion, notices a write, and keeps a draft', async () => {
    for (const value of ['first', 'second']) await put('h', value)
    await cluster.ctl(['del', 'h'])
    await put('h', 'again')
    await user.open('keys?key=h')
    await user.press('History')
    await user.press('Find versions before a deletion')
    await expect.poll(() => user.page.getByLabel('Older version').locator('option').count()).toBe(3)
    await put('h', 'newest')
    await user.see('The key has changed since this history was read.')
    await picture('history')
    await user.press('Show the newer versions')
    await user.see('+ newest')
    await user.press('Edit')
    await user.page.getByLabel('New value').fill('my draft')
    await user.press('History')
    await user.see('+ newest')
    await user.press('Restore the older version…')
    await user.confirm('Cancel')
    await user.press('Edit')
    expect(await user.page.getByLabel('New value').innerText()).toBe('my draft')
  })

  test('a search counts each key once after a lost response', async () => {
    const matches = (request: Request) => request.url().endsWith('/kv/range')
    await user.loseResponse({ nth: 3, matches })
    await user.open('keys?prefix=many/&find=0001')
    await user.see('11 of 1,000 keys found.')
  })

  test.each([
    ['Show', ''],
    ['Find', '&find=%C3%BCber'],
  ])('%s reads the list again while a key is open', async (name, search) => {
    await put(`${name}/ÜBER`, '')
    await user.open(`keys?prefix=${name}/${search}`)
    await user.page.getByRole('treeitem', { name: 'ÜBER' }).click()
    await put(`${name}/überall`, '')
    await user.press(name)
    await user.page.getByRole('treeitem', { name: 'überall' }).waitFor()
  })

  test.each(['00090', '00900'])('a link scrolls the tree to its key %s', async (name) => {
    await user.open(`keys?key=many/${name}`)
    const [row, list] = [user.page.getByRole('treeitem', { name }), user.page.locator('.list')]
    await expect
      .poll(async () => {
        const [inner, outer] = [await row.boundingBox(), await list.boundingBox()]
        return inner && outer && inner.y >= outer.y && inner.y < outer.y + outer.height
      })
      .toBe(true)
    await picture(`link to ${name}`)
  })

  test('"Read from this member only" keeps the open key', async () => {
    const json = { code: 14, message: 'etcdserver: no leader' }
    await user.page.route('**/v3/kv/range', (route) =>
      route.request().postDataJSON().serializable
        ? route.fallback()
        : route.fulfill({ status: 503, json }),
    )
    await user.open('keys?key=many/00005')
    await user.page.getByRole('link', { name: 'Read from this member only' }).first().click()
    await user.see('"number": 5')
  })

  test('a v2 edit keeps the expiry, and continues after a conflict and a lost response', async () => {
    await v2('PUT', 't?value=a&ttl=600')
    await user.open('v2?path=t')
    await user.press('Edit…')
    await field('Value').fill('mine')
    await v2('PUT', 't?value=theirs&ttl=300')
    await user.confirm('Save')
    await user.see('Its value is now “theirs”.')
    await picture('v2 conflict')
    await user.loseResponse({})
    await user.confirm('Save')
    await user.see('The value was saved.')
    const node = await v2('GET', 't')
    expect(node?.value).toBe('mine')
    expect(node?.ttl).toBeLessThanOrEqual(300)
  })

  test('a v2 key is created once and not with an overflowing TTL, and expires in the list', async () => {
    await v2('PUT', 'f?dir=true')
    await user.open('v2?path=f')
    await user.press('New key…')
    await user.page.keyboard.type('kb')
    await user.page.getByRole('spinbutton').fill('99999999999')
    await user.confirm('Create')
    await user.see('A TTL can be at most')
    await user.page.getByRole('spinbutton').fill('600')
    await user.loseResponse({})
    await user.confirm('Create')
    await user.page.getByRole('heading', { name: '/f/kb' }).waitFor()
    await user.open('v2?path=f')
    const row = user.page.getByRole('link', { name: 'kb' })
    await row.waitFor()
    await picture('v2 directory')
    await v2('PUT', 'f/kb?ttl=1')
    await row.waitFor({ state: 'detached' })
  })

  test('a v2 key that was consumed after a lost response is not created again', async () => {
    await user.open('v2')
    await user.press('New key…')
    await user.page.keyboard.type('task')
    await user.loseResponse({}, () => v2('DELETE', 'task'))
    await user.confirm('Create')
    await user.see('The outcome is unknown.')
    expect(await v2('GET', 'task')).toBeUndefined()
  })

  test('the TTL of a v2 directory does not blank a key that replaced it', async () => {
    await v2('PUT', 'd?dir=true')
    await user.open('v2?path=d')
    await user.press('TTL…')
    await user.page.getByRole('spinbutton').fill('600')
    await v2('DELETE', 'd?dir=true')
    await v2('PUT', 'd?value=theirs')
    await user.confirm('Save')
    await user.see('another client has replaced it with a key')
    expect((await v2('GET', 'd'))?.value).toBe('theirs')
  })

  test('a v2 directory whose name ends in a space is deleted', async () => {
    await v2('PUT', 'space%20/a?value=1')
    await user.open('v2?path=space%20')
    await user.press('Delete…')
    await user.page.getByRole('dialog').getByRole('textbox').fill('/space ')
    await user.loseResponse({})
    await user.confirm('Delete')
    await user.see('The directory was deleted.')
    expect(await v2('GET', 'space%20')).toBeUndefined()
  })
})
