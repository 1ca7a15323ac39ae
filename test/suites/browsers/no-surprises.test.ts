// Goal: the console does what its page shows, and each dead end has a way out. Method: Chromium and
// a real member, with the inputs and files that people really use.
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { ConsoleTab } from './console-tab.js'
import { ConsoleUser } from './console-user.js'
import { Gateway } from './gateway.js'
import { keepPicture } from './pictures.js'

/** An export that LibreOffice Calc 7.4 has saved with semicolons as UTF-8. It made 007 a number. */
const SAVED_BY_CALC = `"key";"value";"encoding";"create_revision";"mod_revision";"version";"lease"
"sheet/name";"Zoë";"text";2;2;1;
"sheet/json";"{""a"": 1, ""b"": [2]}";"text";3;3;1;
"sheet/lines";"one
two";"text";4;4;1;
"sheet/formula";"'=1+1";"text";5;5;1;
"sheet/bytes";"AP8=";"base64";6;6;1;
"sheet/empty";;"text";7;7;1;
"sheet/zeros";7;"text";8;8;1;
`

describeWith(['daemon', 'chromium', 'etcdctl'], 'the console, as people use it', () => {
  let cluster: Cluster
  let browser: Browser
  let other: Gateway
  let user: ConsoleUser

  const picture = async (name: string) => keepPicture(name, await user.page.screenshot())

  beforeAll(async () => {
    cluster = await Cluster.start({
      name: 'surprises',
      kinds: ['ours'],
      flags: ['--bcrypt-cost=4'],
    })
    other = new Gateway(cluster.endpoints[0])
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

  const field = (label: string) => user.page.getByLabel(label, { exact: true })
  const v2 = async (method: string, path: string) =>
    (await fetch(`${cluster.endpoints[0]}/v2/keys/${path}`, { method })).text()

  test('a typed prefix applies to Find and to the actions without Show', async () => {
    for (const key of ['p/a', 'p/a ', 'q/a']) await other.put(key, `${'x'.repeat(40)} needle`)
    await user.open('keys')
    await field('Key or prefix').fill('p/')
    await field('Find').fill('needle')
    await field('Search in').selectOption('values')
    await user.press('Find')
    await user.see('2 of 2 keys found.')
    await user.see('p/a\\x20')
    await picture('value search')
    const excerpt = user.page.locator('.excerpt').first()
    expect(await excerpt.evaluate((one) => one.scrollWidth - one.clientWidth)).toBe(0)
    await field('Key or prefix').fill('q/')
    await user.choose('Delete all…')
    await user.see('Delete 1 key?')
    await user.confirm('Cancel')
    for (const [revision, text] of [
      ['0', 'There is no revision 0'],
      ['99999', 'Choose an earlier revision.'],
    ] as const) {
      await field('At revision').fill(revision)
      await user.press('Show')
      await user.see(text)
    }
  })

  test('an editor keeps no unchanged draft, no text of another form, and the focus', async () => {
    await other.put('e', 'first')
    await user.open('keys?key=e')
    await user.press('Edit')
    await field('New value').waitFor()
    await user.press('Value')
    await other.put('e', 'second')
    await user.page.locator('.value').getByText('second').waitFor()
    await user.press('Edit')
    expect(await field('New value').innerText()).toBe('second')
    await user.page
      .locator('[type=file]')
      .setInputFiles({ name: 'a', mimeType: '', buffer: Buffer.of(0, 1, 2) })
    await user.see('edited as base64')
    for (const key of ['Control+z', 'Control+Enter', 'Control+Enter'])
      await field('New value').press(key)
    await user.see('Saved at revision')
    expect(await other.stored('e')).toEqual({ e: '\0\x01\x02' })
    expect(await user.page.evaluate('document.activeElement.textContent')).toBe('Edit')
  })

  test('a key that changes all the time is deleted after a second confirmation', async () => {
    await other.put('busy')
    await user.open('keys?key=busy')
    await user.press('Delete…')
    for (const text of ['Click “Delete” again', 'The key was deleted.']) {
      await other.put('busy')
      await user.confirm('Delete')
      await user.see(text)
    }
    expect(await other.stored('busy')).toEqual({})
  })

  test("a spreadsheet's file is imported, also after it was corrected on disk", async () => {
    const values = {
      name: 'Zoë',
      json: '{"a": 1, "b": [2]}',
      lines: 'one\ntwo',
      formula: '=1+1',
      empty: '',
      zeros: '007',
    }
    for (const [name, value] of Object.entries(values)) await other.put(`sheet/${name}`, value)
    const file = join(cluster.directory, 'sheet.csv')
    await writeFile(file, SAVED_BY_CALC, 'latin1')
    await user.open('import')
    await field('File').setInputFiles(file)
    await user.press('Preview')
    await user.see('Line 2 is not UTF-8.')
    await writeFile(file, SAVED_BY_CALC)
    await user.press('Preview')
    await user.see('The file has changed on disk since you chose it.')
    await field('File').setInputFiles(file)
    await user.press('Preview')
    await user.see('1 new, 1 changed, 5 unchanged.')
    await user.page.getByRole('row', { name: 'sheet/zeros changed 007 7' }).waitFor()
    await picture('import from a spreadsheet')
  })

  test('a YAML export has the name of its prefix, and says what it leaves out', async () => {
    await other.call('lease/grant', { ID: 7, TTL: 600 })
    await other.put('/配置/a', 'no')
    await other.put('/配置/leased', '', '7')
    await user.open('keys?prefix=/配置/')
    const [download] = await Promise.all([
      user.page.waitForEvent('download'),
      user.choose('Export as YAML'),
    ])
    await user.seeResult('1 key exported to 配置.yaml. 1 key with a lease left out')
    await user.open('import')
    await field('File').setInputFiles({
      name: 'a',
      mimeType: '',
      buffer: await readFile(await download.path()),
    })
    await user.press('Preview')
    await user.see('0 new, 0 changed, 1 unchanged.')
  })

  test('a snapshot that ends before its checksum is not saved', async () => {
    await user.page.route('**/snapshot', async (route) => {
      const lines = (await (await route.fetch()).text()).trim().split('\n')
      await route.fulfill({ body: lines.slice(0, -1).join('\n') })
    })
    await user.open('maintenance')
    await user.press('Download a snapshot')
    await user.seeResult('Nothing was saved. Cause: The download is incomplete')
  })

  test('a v2 directory keeps its expiry, and explains hidden keys and dots', async () => {
    await v2('PUT', 'd?dir=true&ttl=600')
    await v2('PUT', 'd/_hidden?value=1')
    const expiryOf = async () => JSON.parse(await v2('GET', 'd')).node.expiration
    const expiry = await expiryOf()
    await user.open('v2?path=d')
    await user.see('hides names that start with “_”')
    await user.press('TTL…')
    await user.confirm('Save')
    await user.see('The expiry time is unchanged.')
    expect(await expiryOf()).toBe(expiry)
    await user.press('New key…')
    await field('Key').fill('/../x')
    await user.confirm('Create')
    await user.see('cannot have “.” or “..”')
  })

  test('Users finds any user, and explains what it cannot do', async () => {
    const options = { no_password: true }
    for (let at = 100; at < 305; at++)
      await other.call('auth/user/add', { name: `u${at}`, options })
    await user.open('users')
    await user.see('5 more names not shown.')
    await picture('many users')
    await user.page.getByRole('searchbox').fill('U304')
    await expect.poll(() => user.page.getByRole('row').count()).toBe(2)
    await user.press('Grant role…')
    await user.see('Create one with “New role…”.')
    await user.confirm('Close')
    await user.press('Password…')
    for (const label of ['Password', 'Type it again']) await field(label).fill('pw')
    await user.confirm('Change')
    await user.see('"u304" was created without a password')
    await user.confirm('Cancel')

    for (const line of [
      'user add root:pw',
      'user add admin:pw',
      'user add amy:pw',
      'user grant-role admin root',
      'auth enable',
    ])
      await cluster.ctl(line.split(' '))
    const status = await fetch(`${cluster.endpoints[0]}/console/status?user=u304`)
    expect(await status.text()).not.toContain('hasNoPassword')
    const tab = new ConsoleTab(user.page, '')
    await tab.signIn('admin', 'pw')
    await tab.press('Revoke root', tab.row('admin'))
    await tab.see('You are signed in as this user')
    await picture('own root role')
    await tab.submit('Cancel')
    await tab.press('Sign out')
    await tab.signIn('amy', 'pw')
    await tab.see('ask an administrator')
    await picture('limited user')
  })
})
