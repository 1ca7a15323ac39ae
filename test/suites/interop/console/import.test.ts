// Goal: keys move between clusters through a file, and are written only after a preview. Method:
// Chromium, with files from etcdctl and from the console.
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { jobResult, startBrowser } from '../support/clients/browser.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'
import { putMany } from '../support/scenarios/many-keys.js'

describeWith(['daemon', 'chromium', 'etcd', 'etcdctl'], 'the import of the console', () => {
  let cluster: Cluster
  let browser: Browser
  let page: Page

  const open = (address: string) =>
    page.goto(`${cluster.members[0]?.clientUrl ?? ''}/console/${address}`)
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
  const see = (text: string) => page.locator('main').getByText(text).first().waitFor()
  const choose = (buffer: Buffer, name = 'keys.csv') =>
    page.getByLabel('File').setInputFiles({ name, mimeType: '', buffer })
  const storedAt = (key: string) => cluster.ctl(['get', '--print-value-only', key])

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'console-import', kinds: ['ours'] })
    browser = await startBrowser()
    page = await browser.newPage()
    page.setDefaultTimeout(20_000)
    for (let at = 0; at < 120; at++) await cluster.ctl(['put', `old/${at}`, `value ${at}`])
    await cluster.ctl(['put', 'new/7', 'stays until it was seen'])
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test("writes etcdctl's JSON output under another prefix", async () => {
    const json = await cluster.ctl(['get', '--prefix', 'old/', '-w', 'json'])
    await open('#/keys?prefix=old/')
    await press('More')
    await page.getByRole('link', { name: 'Import…' }).click()
    await choose(Buffer.from(json), 'keys.json')
    await page.getByLabel('New prefix').fill('new/')
    await press('Preview')
    await see('119 new, 1 changed, 0 unchanged.')
    await page.getByRole('cell', { name: 'stays until it was seen' }).waitFor()
    await see('And 20 more keys.')
    await press('Write 120 keys')
    expect(await jobResult(page)).toBe('120 keys written.')
    expect(await storedAt('new/7')).toBe('value 7')
  })

  test("reads the console's own export, and explains an invalid file", async () => {
    await open('#/keys?prefix=new/')
    const downloading = page.waitForEvent('download')
    await press('More')
    await press('Export as JSON')
    const download = await downloading
    const saved = await readFile(await download.path())
    await writeFile(join(cluster.directory, download.suggestedFilename()), saved)
    await open('#/import')
    await choose(saved, download.suggestedFilename())
    await press('Preview')
    await see('0 new, 0 changed, 120 unchanged.')
    await choose(Buffer.from('key;value\r\nname;café\r\n', 'latin1'))
    await press('Preview')
    await see('Line 2 is not UTF-8. In Windows-1252 it has “é” there.')
  })

  test('does not overwrite a key that changed since the preview', async () => {
    await choose(Buffer.from('key,value\r\nnew/1,mine\r\nnew/2,mine\r\n'))
    await press('Preview')
    await see('0 new, 2 changed')
    await cluster.ctl(['put', 'new/2', 'theirs'])
    await press('Write 2 keys')
    expect(await jobResult(page)).toContain('0 of 2 keys were written.')
    expect([await storedAt('new/1'), await storedAt('new/2')]).toEqual(['value 1', 'theirs'])
  })

  test('replaces a preview in flight with a new one', async () => {
    // The first comparison never gets a response.
    await page.route('**/v3/kv/txn', () => undefined, { times: 1 })
    const asked = page.waitForRequest('**/v3/kv/txn')
    await press('Preview')
    await asked
    await page.getByLabel('Only keys with prefix').fill('new/1')
    await page.keyboard.press('Enter')
    await see('0 new, 1 changed, 0 unchanged, 1 outside the prefix.')
  })

  test.each(['ours', 'etcd'] as const)('imports a prefix of a snapshot: %s', async (kind) => {
    const source = await Cluster.start({ name: 'console-snapshot', kinds: [kind] })
    const file = join(cluster.directory, `${kind}.db`)
    try {
      await putMany(source, { prefix: 'app/many/', count: 300 })
      await source.ctl(['put', 'app/many/00007', 'newest'])
      await source.ctl(['del', '--prefix', 'app/many/001'])
      await source.ctl(['put', 'apple', 'has another prefix'])
      await source.ctl(['snapshot', 'save', file])
    } finally {
      await source.destroy()
    }
    await page.getByLabel('File').setInputFiles(file)
    await page.getByLabel('Only keys with prefix').fill('app/')
    await page.getByLabel('New prefix').fill(`${kind}/`)
    await press('Preview')
    await see('200 new, 0 changed, 0 unchanged.')
    await press('Write 200 keys')
    expect(await jobResult(page)).toBe('200 keys written.')
    expect(await storedAt(`${kind}/many/00007`)).toBe('newest')

    const saved = await readFile(file)
    await choose(saved.subarray(0, 10_000), 'cut.db')
    await press('Preview')
    await see('The snapshot is truncated: the file has 10,000 of')
    saved.write('N', saved.indexOf('newest'))
    await choose(saved, 'changed.db')
    await press('Preview')
    await see('The snapshot is corrupt: its content does not match its checksum.')
  })
})
