// Goal: nothing of one user reaches the next, in any tab, and the Users view does what it says.
// Method: Chromium with one member. A password change ends a user's token, as an expiry does.
import type { Browser, BrowserContext } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { ConsoleTab } from './console-tab.js'

const SECRET = /vault|hunter2/

describeWith(['daemon', 'chromium', 'etcdctl'], 'the sessions of the console', () => {
  let cluster: Cluster
  let browser: Browser
  let context: BrowserContext

  const asRoot = (...args: string[]) => cluster.ctl(['--user', 'root:pw', ...args])
  const endTokensOf = (user: string) =>
    cluster.ctl(['--user', 'root:pw', 'user', 'passwd', user, '--interactive=false'], {
      stdin: 'pw\n',
    })
  const open = (address: string) => ConsoleTab.open(context, cluster.endpoints[0] ?? '', address)
  const openAs = async (user: string, address: string): Promise<ConsoleTab> => {
    const tab = await open(address)
    await tab.signIn(user, 'pw')
    return tab
  }
  const typeDraft = async (tab: ConsoleTab): Promise<void> => {
    await tab.press('Edit')
    await tab.page.getByLabel('New value').fill('hunter2 draft')
  }

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'sessions', kinds: ['ours'], flags: ['--bcrypt-cost=4'] })
    await cluster.ctl(['put', 'vault/key', 'hunter2'])
    await cluster.ctl(['put', 'app/a', 'public'])
    await cluster.ctl(['user', 'add', 'alice:pw'])
    await cluster.ctl(['role', 'add', 'app'])
    await cluster.ctl(['user', 'grant-role', 'alice', 'app'])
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

  test('a second grant adds to the first, and similar names stay apart', async () => {
    await cluster.ctl(['user', 'add', 'alice :pw'])
    await cluster.ctl(['role', 'add', 'long'])
    await cluster.ctl(['role', 'grant-permission', 'long', 'read', 'segment/'.repeat(30)])
    const tab = await open('users')
    await tab.see('"alice "')
    for (const type of ['read', 'write']) {
      await tab.press('Grant permission…', tab.page.getByRole('row', { name: /^app/ }))
      await tab.dialog.getByLabel('Permission', { exact: true }).selectOption(type)
      await tab.submit('Grant', { Key: 'app/' })
      await tab.see(`${type}: app/…`)
    }
    await tab.see('read and write: app/…')
    const roles = tab.page.getByRole('region', { name: 'Roles' })
    expect(await roles.evaluate((table) => table.scrollWidth - table.clientWidth)).toBe(0)
    await roles.scrollIntoViewIfNeeded()
    await tab.keepPicture('users with a long permission')
    await tab.press('New user…')
    await tab.submit('Create', { Name: 'bob ', Password: 'pw', 'Type it again': 'pw' })
    await tab.see('must not start or end with a space')
    await tab.submit('Create', { Name: 'bob', 'Type it again': 'wp' })
    await tab.see('The two passwords differ.')
  })

  test('root can sign in after "Enable…", even if it had no password', async () => {
    await cluster.ctl(['user', 'add', 'root', '--no-password'])
    await cluster.ctl(['role', 'add', 'second'])
    await cluster.ctl(['user', 'grant-role', 'root', 'second'])
    const tab = await open('users')
    const enable = (password: string) =>
      tab.submit('Enable', { 'Password for the root user': password, 'Type it again': password })
    await tab.press('Enable…')
    await enable('ü'.repeat(37))
    await tab.see('at most 72 bytes')
    const json = { message: 'etcdserver: too many requests' }
    await tab.page.route(/user\/add/, (route) => route.fulfill({ status: 429, json }), { times: 1 })
    await enable('pw')
    await tab.dialog.getByText('too many requests').waitFor()
    await enable('pw')
    await tab.see('Disable…')
    expect(await asRoot('user', 'get', 'root')).toContain('root second')
    expect(await asRoot('get', '--print-value-only', 'app/a')).toBe('public')
    await tab.press('Delete…', tab.page.getByRole('row', { name: /^root root/ }))
    await tab.see('Disable authentication first.')
  })

  test('a password change is confirmed only if it took effect', async () => {
    await asRoot('user', 'add', 'robot', '--no-password')
    const tab = await openAs('root', 'users')
    const password = { Password: 'pw', 'Type it again': 'pw' }
    await tab.press('Password…', tab.page.getByRole('row', { name: /^root root/ }))
    await tab.submit('Change', password)
    await tab.see('The password of root was changed.')
    await tab.untilReloaded()
    await tab.press('Password…', tab.row('robot'))
    await tab.submit('Change', password)
    await tab.see('"robot" was created without a password')
  })

  test.each(['another user', 'nobody'])('an ended token leaves nothing for %s', async (next) => {
    const tab = await openAs('root', 'keys?key=vault/key')
    await tab.see('hunter2')
    await endTokensOf('root')
    await tab.see('The session of root has ended')
    expect(await tab.page.content()).not.toMatch(SECRET)
    await tab.keepPicture('ended session')
    if (next === 'nobody') await tab.submit('Cancel')
    else await tab.signIn('alice', 'pw')
    await tab.see(next === 'nobody' ? 'sign in to continue' : 'app/')
    expect(await tab.content()).not.toMatch(SECRET)
  })

  test('the browser history leaves nothing for the next user', async () => {
    const tab = await openAs('root', 'keys?key=vault/key')
    await tab.see('hunter2')
    await tab.go('keys?prefix=vault/&find=hunter2&in=values')
    await endTokensOf('root')
    await tab.page.reload()
    await tab.signIn('alice', 'pw')
    expect(await tab.content()).not.toMatch(SECRET)
    await tab.page.goBack()
    await expect.poll(() => tab.content()).not.toMatch(SECRET)
  })

  test('a rejected write is repeated only for its own user', async () => {
    await asRoot('user', 'add', 'admin:pw')
    await asRoot('user', 'grant-role', 'admin', 'root')
    const tab = await openAs('root', 'users')
    for (const next of ['root', 'admin']) {
      await tab.press('New role…')
      await endTokensOf('root')
      await tab.submit('Create', { Name: `before-${next}` })
      await tab.signIn(next, 'pw')
      await tab.row('before-root').waitFor()
    }
    expect((await asRoot('role', 'list')).match(/before-\w+/g)).toEqual(['before-root'])
  })

  test('a draft returns only to its user', async () => {
    const tab = await openAs('root', 'keys?key=app/a')
    await typeDraft(tab)
    await endTokensOf('root')
    await tab.signIn('root', 'pw')
    await tab.see('hunter2 draft')
    await endTokensOf('root')
    await tab.submit('Cancel')
    await tab.press('Sign in')
    await tab.signIn('root', 'pw')
    await tab.go('keys?key=app/a')
    await tab.see('hunter2 draft')
    await tab.press('Sign out')
    await tab.see('You have 1 unsaved edit.')
    await tab.submit('Sign out')
    await tab.signIn('alice', 'pw')
    await tab.go('keys?key=app/a')
    await tab.page.locator('.value').getByText('public').waitFor()
    expect(await tab.page.getByLabel('New value').count()).toBe(0)
  })

  test('signing out ends the session in every tab, and hides its key names', async () => {
    const tab = await openAs('root', 'keys?key=vault/key')
    await tab.press('Pin')
    const copy = await tab.copy()
    await copy.see('hunter2')
    const other = await openAs('root', 'keys?key=vault/key')
    await other.see('hunter2')
    await tab.press('Sign out')
    for (const each of [tab, copy, other]) {
      await each.submit('Cancel')
      await each.see('sign in to continue')
      expect(await each.content()).not.toMatch(SECRET)
      expect(await each.page.evaluate('sessionStorage.length')).toBe(0)
    }
    await tab.keepPicture('signed out')
    await tab.press('Sign in')
    await tab.signIn('root', 'pw')
    await tab.page.getByText('Pinned and recent').click()
    await tab.page.getByRole('list', { name: 'Pinned' }).getByText('vault/key').waitFor()
    expect(await tab.page.getByRole('list', { name: 'Recent' }).count()).toBe(0)
  })

  test("a password change ends the user's watch", async () => {
    const tab = await openAs('alice', 'watch?prefix=app/')
    await tab.see('Watching since revision')
    await asRoot('put', 'app/b', 'hunter2')
    await tab.see('hunter2')
    await endTokensOf('alice')
    await tab.see('The session of alice has ended')
    expect(await tab.content()).not.toMatch(SECRET)
  })

  test('Charts shows its data directly after a sign-in', async () => {
    const tab = await open('charts')
    // With the page's timers stopped, no later poll can fill the view.
    await tab.submit('Cancel')
    await tab.see('sign in to continue')
    await tab.page.clock.install()
    await tab.page.clock.pauseAt(Date.now() + 60_000)
    await tab.press('Sign in')
    await tab.signIn('alice', 'pw')
    await tab.see('Slowest requests of the last hour')
    expect(await tab.content()).not.toContain('sign in to continue')
  })

  test('a user who may not list the leases can still manage one', async () => {
    const [, id = ''] = (await asRoot('lease', 'grant', '600')).split(' ')
    await asRoot('put', 'vault/leased', '1', '--lease', id)
    const tab = await openAs('alice', 'leases')
    await tab.see('Your user may not list the leases')
    await tab.press('New lease…')
    await tab.submit('Grant')
    await tab.press('Renew')
    await tab.see('The lease was renewed.')
  })

  test('a dialog closes when the user goes back', async () => {
    const tab = await openAs('root', 'keys')
    await tab.go('keys?key=app/a')
    await tab.press('Delete…')
    await tab.dialog.waitFor()
    await tab.page.goBack()
    await tab.dialog.waitFor({ state: 'detached' })
    expect(await asRoot('get', '--print-value-only', 'app/a')).toBe('public')
  })
})
