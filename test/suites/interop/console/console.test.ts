// Goal: the console's main workflows work, and stored data cannot inject anything into the page.
// Method: Chromium clicks and types through each view of a real member, whose state is checked
// directly.
import { spawn } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { jobResult, startBrowser } from '../support/clients/browser.js'
import { Cluster } from '../support/cluster.js'
import { OURS } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const HOSTILE = '<img src=x onerror="window.hit=1">'
const base64 = (bytes: string | Uint8Array): string => Buffer.from(bytes).toString('base64')

describeWith(['daemon', 'chromium'], 'the console', () => {
  let cluster: Cluster
  let browser: Browser
  let page: Page
  /** Browser errors, such as blocked scripts and failed requests. */
  const complaints: string[] = []

  const url = (): string => cluster.members[0]?.clientUrl ?? ''
  const call = async (path: string, body: unknown): Promise<Record<string, unknown>> => {
    const response = await fetch(`${url()}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    return (await response.json()) as Record<string, unknown>
  }
  const put = (key: string | Uint8Array, value: string | Uint8Array, more = {}) =>
    call('kv/put', { key: base64(key), value: base64(value), ...more })
  const stored = async (key: string): Promise<string> => {
    const { kvs } = await call('kv/range', { key: base64(key) })
    const [found] = (kvs ?? []) as { value: string }[]
    return Buffer.from(found?.value ?? '', 'base64').toString()
  }
  const open = (address: string) => page.goto(`${url()}/console/${address}`)
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
  const see = (text: string) =>
    page
      .locator('main, dialog, #notice')
      .getByText(text)
      .filter({ visible: true })
      .first()
      .waitFor()

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'console', kinds: ['ours'] })
    browser = await startBrowser()
    page = await browser.newPage()
    page.setDefaultTimeout(20_000)
    page.on('pageerror', (error) => complaints.push(error.message))
    page.on('console', (message) => {
      if (message.type() === 'error') complaints.push(message.text())
    })
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test('shows the cluster', async () => {
    await open('')
    await see('leader')
    await see('this member')
    await see('single point of failure')
    await see('To enable backups')
    expect(page.url()).toContain('#/cluster')
  })

  test('finds a key in its folders and changes its value', async () => {
    await put('app/flags/checkout', '{"new":true}')
    await put('app/flags/search', 'on')
    await open('#/keys')
    await page.getByRole('treeitem', { name: 'checkout' }).click()
    await see('"new": true')
    await press('Edit')
    await page.getByLabel('New value').fill('{"new":false}')
    await press('Review changes')
    await see('-   "new": true')
    await see('+   "new": false')
    await press('Save')
    await page.locator('.value').getByText('false').waitFor()
    expect(await stored('app/flags/checkout')).toBe('{"new":false}')
  })

  test('overwrites a concurrently changed value only after confirmation', async () => {
    await press('Edit')
    await page.getByLabel('New value').fill('mine')
    await see('Invalid JSON in line 1')
    const { header } = await put('app/flags/checkout', 'theirs')
    const nextRevision = Number((header as { revision: string }).revision) + 1
    await see('while you were editing it')
    await press('Review changes')
    await press('Save with the syntax error')
    await see('Nothing was saved')
    expect(await stored('app/flags/checkout')).toBe('theirs')
    await press('Overwrite')
    // The notice of the previous test's save may still be visible.
    await see(`Saved at revision ${nextRevision}.`)
    expect(await stored('app/flags/checkout')).toBe('mine')
    await page.locator('.value').getByText('mine').waitFor()
    await press('History')
    await see('- theirs')
    await see('+ mine')
  })

  test('updates an open key live, in the chosen format', async () => {
    await put('open', 'first')
    await open('#/keys?key=open')
    await see('first')
    await press('Hex')
    await put('open', 'ABC')
    await see('41 42 43')
    await call('kv/deleterange', { key: base64('open') })
    await see('This key does not exist.')
    await put('open', 'name: web\nport: 80\n')
    await page.getByRole('button', { name: 'Edit' }).waitFor()
  })

  test('validates YAML in a styled editor, in which letters are no shortcuts', async () => {
    await press('Edit')
    const editor = page.getByLabel('New value')
    await editor.press('Control+End')
    await page.keyboard.type('name: h')
    await see('Invalid YAML in line 3')
    // The Content-Security-Policy must not block the editor's styles.
    const styled = "document.querySelector('.code-editor').shadowRoot.querySelector('.cm-editor')"
    expect(await page.evaluate(`getComputedStyle(${styled}).display`)).toBe('flex')
    await press('Cancel')
  })

  test('undoes a deletion with live leases only', async () => {
    const grant = async () => (await call('lease/grant', { TTL: 600 })).ID
    const [alive, revoked] = [await grant(), await grant()]
    await put('locks/alive', '1', { lease: alive })
    await put('locks/revoked', '1', { lease: revoked })
    await put('locks/taken', 'mine')
    await open('#/keys?prefix=locks/')
    await press('More')
    await press('Delete all…')
    await page.getByLabel('Type 3 to confirm').fill('3')
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    expect(await jobResult(page)).toContain('3 keys deleted.')
    await put('locks/taken', 'theirs')
    await call('lease/revoke', { ID: revoked })
    await press('Undo…')
    await press('Undo')
    expect(await jobResult(page)).toContain(
      'The changes to 1 key were undone. 1 key skipped, because it was written again since then: locks/taken. 1 key skipped, because its lease has expired: locks/revoked.',
    )
    const { kvs } = await call('kv/range', { key: base64('locks/'), range_end: base64('locks0') })
    expect(kvs).toMatchObject([
      { key: base64('locks/alive'), lease: alive },
      { value: base64('theirs') },
    ])
  })

  test('manages tenants, which are not listed as roles', async () => {
    await open('#/users')
    await press('New tenant…')
    await page.getByLabel('Name').fill('team')
    await page.getByLabel('Key prefix').fill('team/')
    await page.getByLabel('Storage').fill('200MB')
    await press('Create')
    await page.getByRole('cell', { name: '200 MB' }).waitFor()
    await see('There are no roles.')
    await press('Limits…')
    await page.getByLabel('Keys', { exact: true }).fill('1')
    await press('Save')
    await page.getByRole('cell', { name: '1', exact: true }).waitFor()
    await put('team/a', '')
    expect((await put('team/b', '')).message).toContain('limit of 1 key')
    await press('Remove…')
    await press('Remove')
    await see('There are no tenants.')
  })

  test('shows hostile keys and values as text', async () => {
    await put(HOSTILE, `${HOSTILE}<script>window.hit=1</script>`)
    await put(new Uint8Array([0xff, 0x00, 0x41]), new Uint8Array([0xc3, 0x28, 0x07]))
    await put('large', HOSTILE.repeat(30_000))
    await open('#/keys')
    await press('Show')
    for (const [name, shown] of [
      [HOSTILE, '<script>window.hit=1</script>'],
      ['\\xff\\x00A', 'c3 28 07'],
      ['large', 'Showing the first'],
    ] as const) {
      await page.getByRole('treeitem', { name, exact: true }).click()
      await see(shown)
    }
    expect(await page.locator('main img, main script').count()).toBe(0)
    expect(await page.evaluate('window.hit')).toBeUndefined()
  })

  test('creates a key, and deletes a prefix after confirming the count', async () => {
    await open('#/keys?prefix=app/')
    await press('New key…')
    await page.getByLabel('Key', { exact: true }).fill('app/new')
    await page.getByLabel('Value', { exact: true }).fill('1')
    await press('Create')
    await page.getByRole('heading', { name: 'app/new' }).waitFor()
    await press('More')
    await press('Delete all…')
    await see('Delete 3 keys?')
    await page.getByLabel('Type 3 to confirm').fill('3')
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await see('No keys have this prefix.')
    expect(await stored('app/new')).toBe('')
  })

  test('restores a deleted key', async () => {
    await press('Find its last value')
    await press('Restore')
    await see('The key was restored.')
    expect(await stored('app/new')).toBe('1')
  })

  test('shows watch events live', async () => {
    await open('#/watch?prefix=live/&on=1')
    await see('Watching since revision')
    await put('live/one', HOSTILE)
    await page.getByRole('cell', { name: HOSTILE }).waitFor()
  })

  test('shows leases with their keys', async () => {
    const { ID } = await call('lease/grant', { TTL: 600 })
    await put('leased', '1', { lease: ID })
    await open('#/leases')
    await page.getByRole('link', { name: BigInt(String(ID)).toString(16) }).click()
    await page.getByRole('link', { name: 'leased' }).waitFor()
  })

  test('saves a snapshot and compacts', async () => {
    await open('#/maintenance')
    const downloading = page.waitForEvent('download')
    await press('Download a snapshot')
    const download = await downloading
    // bbolt's magic number is in the first page of the file.
    const bytes = await readFile(await download.path())
    expect(bytes.readUInt32LE(16).toString(16)).toBe('ed0cdaed')
    await press('Compact…')
    await page.getByRole('dialog').getByRole('button', { name: 'Compact' }).click()
    await see('The history was compacted.')
  })

  test('asks for a v2 user before it saves a snapshot with protected v2 data', async () => {
    const headers = { authorization: `Basic ${base64('root:pw')}` }
    const v2 = (method: string, path: string, body = '') =>
      fetch(`${url()}/v2/auth/${path}`, { method, headers, body })
    await v2('PUT', 'users/root', '{"user":"root","password":"pw"}')
    await v2('PUT', 'enable')
    const known = complaints.length
    await open('#/maintenance')
    await press('Download a snapshot')
    await page.getByLabel('Password').fill('wrong')
    await press('Download')
    await see('Wrong password')
    await page.getByLabel('Password').fill('pw')
    const downloading = page.waitForEvent('download')
    await press('Download')
    expect((await readFile(await (await downloading).path())).includes('/2/users/root')).toBe(true)
    // The browser logs the rejected requests.
    expect(complaints.splice(known).filter((text) => !text.includes('403'))).toEqual([])
    await v2('DELETE', 'enable')
    await v2('DELETE', 'users/root')
  })

  test('shows the keys of the v2 API', async () => {
    await fetch(`${url()}/v2/keys/folder/old`, {
      method: 'PUT',
      body: new URLSearchParams({ value: HOSTILE }),
    })
    await open('#/v2')
    await page.getByRole('link', { name: 'folder/' }).click()
    await page.getByRole('cell', { name: HOSTILE }).waitFor()
  })

  test('edits v2 keys, but does not overwrite a newer value', async () => {
    const field = (name: string) => page.getByRole('textbox', { name, exact: true })
    const done = (name: string) =>
      page.getByRole('dialog').getByRole('button', { name, exact: true }).click()
    const keys = `${url()}/v2/keys/team%20a`
    await open('#/v2')
    // The previous directory and its buttons stay until the root has been read.
    await page.getByRole('link', { name: 'folder/' }).waitFor()
    await press('New directory…')
    await field('Key').fill('/team a')
    await page.getByRole('spinbutton').fill('900')
    await done('Create')
    await see('Expires in')
    await press('New key…')
    await field('Key').fill('/team a/x&y')
    await field('Value').fill('a=b&c\nü')
    await done('Create')
    await see('a=b&c')
    await press('Edit…')
    await fetch(`${keys}/x%26y`, { method: 'PUT', body: new URLSearchParams({ value: 'theirs' }) })
    await done('Save')
    await see('another client has changed the key')
    await done('Cancel')
    await page.getByRole('link', { name: 'team a/' }).click()
    await page.getByRole('cell', { name: 'theirs' }).waitFor()
    await press('Delete…')
    await page.getByRole('dialog').getByRole('textbox').fill('/team a')
    await done('Delete')
    await see('The directory was deleted.')
    expect((await fetch(keys)).status).toBe(404)
  })

  test('exports keys as CSV with formulas escaped', async () => {
    await put('=1+1', '@SUM(A1)')
    await open('#/keys?prefix=%3D')
    const downloading = page.waitForEvent('download')
    await press('More')
    await press('Export as CSV')
    const download = await downloading
    expect(download.suggestedFilename()).toBe('_.csv')
    const text = await readFile(await download.path(), 'utf8')
    expect(text).toMatch(/^key,value,.*\r\n'=1\+1,'@SUM\(A1\),text,/)
  })

  test('adds, promotes and removes a member, and explains the effect', async () => {
    const name = 'it is 2'
    const [peer, client] = [await freePort(), await freePort()]
    const rowOf = (text: string) => page.getByRole('row').filter({ hasText: text })
    const confirm = (action: string, options = {}) =>
      page.getByRole('dialog').getByRole('button', { name: action }).click(options)
    /** The dialog of an earlier attempt may close before the click, so a timeout is expected. */
    const confirmIfOpen = async (action: string) => {
      if (await page.getByRole('dialog').isVisible()) await confirm(action, { timeout: 3000 })
    }
    await open('#/cluster')
    await press('Add a member…')
    await page.getByLabel('Name').fill(name)
    await page.getByLabel('Peer URLs').fill('10.0.0.4')
    await confirm('Add')
    await see('given member URLs are invalid')
    await page.getByLabel('Peer URLs').fill(`http://127.0.0.1:${peer}`)
    await confirm('Add')
    const command = await page.locator('dialog pre').innerText()
    await confirm('Done')
    const clientUrl = `http://127.0.0.1:${client}`
    const program = OURS.map((word) => `'${word}'`).join(' ')
    const flags = `--listen-client-urls ${clientUrl} --advertise-client-urls ${clientUrl}`
    const data = join(cluster.directory, 'second.etcd')
    const line = `exec ${command.replace(/^etcd/, program)} ${flags} --data-dir '${data}'`
    const second = spawn('sh', ['-c', line], { stdio: 'ignore' })
    try {
      await page.getByRole('button', { name: `Promote ${name}` }).click()
      await see('2 voters and a quorum of 2.')
      await until('the learner is promoted', async () => {
        await confirmIfOpen('Promote')
        return rowOf(name).getByText('follower').isVisible()
      })
      await page.getByRole('button', { name: `Remove ${name}` }).click()
      await page.getByRole('heading', { name: `Remove ${name}?` }).waitFor()
      await see('The cluster will have one voter')
      await until('the member is removed', async () => {
        await confirmIfOpen('Remove')
        return (await rowOf(name).count()) === 0
      })
    } finally {
      second.kill('SIGKILL')
    }
  })

  test('shows API errors as text in each view', async () => {
    const apis = /\/v[23]\//
    const refusal = { error: HOSTILE, code: 3, message: HOSTILE }
    await page.route(apis, (route) => route.fulfill({ status: 400, json: refusal }))
    await page.routeWebSocket(apis, (socket) => {
      socket.onMessage(() => socket.send(JSON.stringify({ error: refusal })))
    })
    const views = ['keys', 'watch?on=1', 'leases', 'users', 'maintenance', 'v2', 'cluster']
    for (const view of [...views, 'charts', 'space?on=1']) {
      await open(`#/${view}`)
      await see(HOSTILE)
    }
    await page.unroute(apis)
    expect(await page.locator('img').count()).toBe(0)
  })

  test('recovers when the member restarts', async () => {
    await open('#/cluster')
    await see('this member')
    const [member] = cluster.members
    await member?.stop()
    await page.getByText('This member is not responding.').waitFor()
    member?.start()
    await cluster.healthy()
    await page.locator('#gone').waitFor({ state: 'hidden' })
    complaints.length = 0
  })

  test('enables authentication, and prompts for user and password', async () => {
    await call('auth/user/add', { name: 'app', options: { no_password: true } })
    await open('#/users')
    await press('Enable…')
    await page.getByLabel('Password for the root user').fill('secret')
    await page.getByLabel('Type it again').fill('secret')
    await page.getByRole('dialog').getByRole('button', { name: 'Enable' }).click()
    await page.getByRole('button', { name: 'Disable…' }).waitFor()
    await press('Sign out')
    await page.getByLabel('User', { exact: true }).fill('app')
    await press('Sign in')
    await see('"app" was created without a password')
    // As in etcd, this error has the gRPC code Unknown.
    const rejection = complaints.findLastIndex((text) => text.includes('status of 500'))
    expect(complaints.splice(rejection, 1)).toEqual([expect.stringContaining('status of 500')])
    await page.getByLabel('User', { exact: true }).fill('root')
    await page.getByLabel('Password').fill('wrong')
    await press('Sign in')
    await see('authentication failed')
    await page.getByLabel('Password').fill('secret')
    await press('Sign in')
    await page.getByRole('button', { name: 'Sign out' }).waitFor()
    await page.reload()
    await press('Disable…')
    await page.getByRole('dialog').getByRole('button', { name: 'Disable' }).click()
    await page.getByRole('button', { name: 'Enable…' }).waitFor()
  })

  test('caused no browser errors', () => {
    expect(complaints.filter((text) => !/status of 40[013]/.test(text))).toEqual([])
  })
})
