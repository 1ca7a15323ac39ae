// Goal: a bulk action does what its dialog shows, continues in other views, and reports the truth
// after a lost response. Method: Chromium and a real member. In the middle of each action, the user
// opens another view, another client writes, and one response is lost.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Browser, Request } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { putMany } from '../interop/support/scenarios/many-keys.js'
import { ConsoleUser } from './console-user.js'
import { keepPicture } from './pictures.js'

const base64 = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('base64')
const latin1 = (text = ''): string => Buffer.from(text, 'base64').toString('latin1')

describeWith(['daemon', 'chromium', 'etcd', 'etcdctl'], 'the jobs of the console', () => {
  let cluster: Cluster
  let browser: Browser
  let user: ConsoleUser

  const call = async (path: string, body: object) => {
    const init = { method: 'POST', body: JSON.stringify(body) }
    const response = await fetch(`${cluster.endpoints[0]}/v3/${path}`, init)
    type Response = { header: { revision: string }; kvs?: { key: string; value?: string }[] }
    return (await response.json()) as Response
  }
  const put = async (key: string, value: string): Promise<string> =>
    (await call('kv/put', { key: base64(key), value: base64(value) })).header.revision
  /** The keys with a prefix, without that prefix. */
  const stored = async (prefix: string): Promise<Record<string, string>> => {
    const range = { key: base64(prefix), range_end: base64(`${prefix}\xff\xff`) }
    const { kvs = [] } = await call('kv/range', range)
    return Object.fromEntries(
      kvs.map(({ key, value }) => [latin1(key).slice(prefix.length), latin1(value)]),
    )
  }
  const countOf = async (prefix: string) => Object.keys(await stored(prefix)).length
  const disturb = (choice: Parameters<ConsoleUser['loseResponse']>[0]) =>
    user.loseResponse(choice, async () => {
      await user.open('leases')
      await user.page.getByRole('heading', { name: 'Leases' }).waitFor()
      for (let at = 0; at < 3; at++) await put('elsewhere', '')
    })
  const preview = async (buffer: Buffer, name = 'keys.csv') => {
    await user.open('import')
    await user.page.getByLabel('File').setInputFiles({ name, mimeType: '', buffer })
    await user.press('Preview')
  }
  const csvOf = (prefix: string, count: number): Buffer =>
    Buffer.from(
      `key,value\n${Array.from({ length: count }, (_, at) => `${prefix}${at},v\n`).join('')}`,
    )
  const downloaded = async (start: () => Promise<unknown>): Promise<Buffer> => {
    const [download] = await Promise.all([user.page.waitForEvent('download'), start()])
    return readFile(await download.path())
  }
  const picture = async (name: string) => keepPicture(name, await user.page.screenshot())

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'console-jobs', kinds: ['ours'] })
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

  test('an export and its import keep every byte', async () => {
    await putMany(cluster, { prefix: 'e/', count: 300 })
    await put('e/bytes', '\0\0\0\0\0\0\r\n')
    await put('e/ini\xff', '[s]\r\nname=Zo\xc3\xab\r\n')
    const before = await stored('e/')
    await user.open('keys?prefix=e/')
    const isScan = (request: Request) =>
      request.url().endsWith('/kv/range') && !/(keys|count)_only/.test(request.postData() ?? '')
    await disturb({ nth: 2, matches: isScan })
    const file = await downloaded(() => user.choose('Export as CSV'))
    await user.seeResult('302 keys exported to e.csv.')
    await cluster.ctl(['del', '--prefix', 'e/'])
    await preview(file)
    await disturb({ nth: 2 })
    await user.press('Write 302 keys')
    await user.seeResult('302 keys written.')
    expect(await stored('e/')).toEqual(before)
  })

  test('an import asks before the tab closes, can be cancelled, and is finished by a repetition', async () => {
    await preview(csvOf('c/', 350))
    await user.intercept({ nth: 2 }, async (route) => {
      await user.see('128 of 350 keys written…')
      await picture('job running')
      const asked = user.page.waitForEvent('dialog')
      await user.page.close({ runBeforeUnload: true })
      await (await asked).dismiss()
      await user.press('Cancel job')
      await route.continue()
    })
    await user.press('Write 350 keys')
    await user.seeResult('256 of 350 keys were written. Cause: The job was cancelled.')
    expect(await countOf('c/')).toBe(256)
    await user.press('Preview')
    await user.press('Write 94 keys')
    await user.seeResult('94 keys written.')
  })

  test('an import waits for a member that was killed', async () => {
    const [member] = cluster.members
    await preview(csvOf('k/', 350))
    await user.loseResponse({ nth: 2 }, async () => member?.kill())
    await user.press('Write 350 keys')
    await user.see('Retrying: ')
    member?.start()
    await user.seeResult('350 keys written.')
    expect(await countOf('k/')).toBe(350)
  })

  test('a preview names an oversized value, and hides values on request', async () => {
    await put('o/secret', 'password')
    // The gateway rejects the first value by the size of the request's body, with another message.
    const sizes = { giant: 3_300_000, huge: 1_600_000, large: 1_000_000 }
    const rows = Object.entries(sizes).map(([name, bytes]) => `o/${name},${'x'.repeat(bytes)}`)
    await preview(Buffer.from(['key,value', ...rows, 'o/secret,passphrase'].join('\n')))
    await user.see('2 keys are left out: o/giant, o/huge.')
    expect(await stored('o/')).toEqual({ secret: 'password' })
    await user.page.getByLabel('Value previews').uncheck()
    expect(await user.page.locator('main').innerText()).not.toMatch(/password|passphrase/)
    await picture('import preview')
    await user.press('Write 2 keys')
    await user.seeResult('2 keys written. 2 keys are left out: o/giant, o/huge.')
  })

  test('a snapshot that etcd wrote is imported', async () => {
    const source = await Cluster.start({ name: 'console-jobs-etcd', kinds: ['etcd'] })
    const file = join(cluster.directory, 'etcd.db')
    try {
      await putMany(source, { prefix: 'etcd/', count: 250 })
      await source.ctl(['del', 'etcd/00007'])
      await source.ctl(['snapshot', 'save', file])
    } finally {
      await source.destroy()
    }
    await preview(await readFile(file), 'etcd.db')
    await disturb({ nth: 2 })
    await user.press('Write 249 keys')
    await user.seeResult('249 keys written.')
    expect((await stored('etcd/'))['00249']).toBe('{"number":249}')
  })

  test('a snapshot download says that it failed, and continues in another view', async () => {
    const matches = (request: Request) => request.url().endsWith('/snapshot')
    await user.open('maintenance')
    await disturb({ matches })
    await user.press('Download a snapshot')
    await user.seeResult('Nothing was saved.')
    await user.intercept({ matches }, (route) => user.open('users').then(() => route.continue()))
    const file = await downloaded(() => user.press('Try again'))
    expect(file.readUInt32LE(16).toString(16)).toBe('ed0cdaed')
  })

  test.each(['moved', 'copied'])('keys are %s into their own prefix once', async (verb) => {
    await putMany(cluster, { prefix: `${verb}/`, count: 200 })
    const before = await stored(`${verb}/`)
    await user.open(`keys?prefix=${verb}/`)
    await user.choose('Copy or move…')
    await user.page.getByLabel('New prefix').waitFor()
    await user.page.keyboard.type('old/')
    await user.page.getByLabel('Move: delete').setChecked(verb === 'moved')
    await picture('move dialog')
    await disturb({ nth: 2 })
    await user.confirm('Copy or move')
    await user.seeResult(`200 keys ${verb}.`)
    expect(await stored(`${verb}/old/`)).toEqual(before)
    expect(await countOf(`${verb}/`)).toBe(verb === 'moved' ? 200 : 400)
  })

  test('a deletion and its undo report the true counts', async () => {
    await putMany(cluster, { prefix: 'd/', count: 501 })
    await user.open('keys?prefix=d/')
    await user.choose('Delete all…')
    await user.see('Delete 501 keys?')
    await picture('delete dialog')
    // The undo must not bring back a key that another client has deleted.
    await cluster.ctl(['del', 'd/00500'])
    const [before, revision] = [await stored('d/'), await put('elsewhere', '')]
    await disturb({})
    await user.confirmCount(501, 'Delete')
    await user.seeResult(`500 keys deleted. The last revision before the deletion is ${revision}.`)
    await user.open('keys?prefix=e/')
    await user.press('Undo…')
    await disturb({ nth: 2 })
    await user.confirm('Undo')
    await user.seeResult('The changes to 500 keys were undone.')
    expect(await stored('d/')).toEqual(before)
    await user.open('keys?prefix=d/')
    await user.see('00003')
    await picture('jobs finished')
  })

  test('a deletion closes with its list, and is counted again after a write', async () => {
    await put('w/a', '1')
    await user.open('keys')
    await user.open('keys?prefix=w/')
    await user.choose('Delete all…')
    await user.see('Delete 1 key?')
    await user.page.goBack()
    await user.page.getByRole('dialog').waitFor({ state: 'detached' })
    await user.open('keys?prefix=w/')
    await user.choose('Delete all…')
    for (const [count, written] of [
      [1, 'w/a'],
      [1, 'w/b'],
    ] as const) {
      await user.see(`Delete ${count} key?`)
      await put(written, '2')
      await user.confirmCount(count, 'Delete')
      await user.seeResult('Nothing was deleted')
      await user.press('Count again…')
    }
    await user.see('Delete 2 keys?')
    await put('w/a', '3')
    await user.confirmCount(2, 'Delete')
    await user.seeResult('2 keys deleted.')
    await call('kv/compaction', { revision: await put('elsewhere', ''), physical: true })
    await user.press('Undo…')
    await user.see('import them from a snapshot')
    await picture('undo after a compaction')
  })

  test('a search limits the export, the deletion, its undo and the move', async () => {
    await putMany(cluster, { prefix: 's/', count: 400 })
    const before = await stored('s/')
    const search = 'keys?prefix=s/&in=values&find=:1'
    await user.open(search)
    const file = await downloaded(() => user.choose('Export as JSON'))
    expect(JSON.parse(file.toString()).kvs).toHaveLength(111)
    await user.choose('Delete all…')
    await user.see('whose name or value contains “:1”')
    await disturb({})
    await user.confirmCount(111, 'Delete')
    await user.seeResult('111 keys deleted.')
    expect(await countOf('s/')).toBe(289)
    await cluster.ctl(['del', 's/00002'])
    await user.press('Undo…')
    await user.confirm('Undo')
    await user.seeResult('The changes to 111 keys were undone.')
    expect(await stored('s/')).toEqual({ ...before, '00002': undefined })
    await user.open(search)
    await user.choose('Copy or move…')
    await user.page.getByLabel('New prefix').fill('found/')
    await user.page.getByLabel('Move: delete').check()
    await user.confirm('Copy or move')
    await user.seeResult('111 keys moved.')
    expect([await countOf('s/'), await countOf('found/')]).toEqual([288, 111])
  })

  test('a restore acts on one key, or on the list after a typed confirmation', async () => {
    await putMany(cluster, { prefix: 'r/many/', count: 300 })
    await put('r/a', 'old')
    const revision = await put('r/ab', 'old')
    for (const key of ['r/a', 'r/ab', 'elsewhere']) await put(key, 'new')
    await user.open('keys')
    await user.page.getByLabel('Key or prefix').fill('r/a')
    await user.page.getByLabel('At revision').fill(revision)
    await user.press('Show')
    await user.press('Restore…')
    await user.see('This restores the key r/a to revision')
    await user.confirm('Restore')
    await user.seeResult('1 key restored.')
    expect(await stored('r/a')).toEqual({ '': 'old', b: 'new' })

    await cluster.ctl(['del', '--prefix', 'r/many/'])
    await put('r/newer', '')
    await user.open(`keys?prefix=r/&rev=${revision}&key=r/ab`)
    await user.press('Restore all…')
    await user.page.getByLabel('Also delete the 1 key created since then').check()
    await disturb({ nth: 2 })
    await user.confirmCount(301, 'Restore')
    await user.seeResult('301 keys restored, and 1 newer key deleted.')
    expect([await countOf('r/'), await stored('elsewhere')]).toEqual([302, { '': '' }])
    // The undo must leave a key alone that the restore has not written.
    await put('r/a', 'theirs')
    await user.press('Undo…')
    await user.confirm('Undo')
    await user.seeResult('The changes to 302 keys were undone.')
    expect(await stored('r/')).toEqual({ a: 'theirs', ab: 'new', newer: '' })
  })

  test('a job outlives its token, but not its user', async () => {
    for (const name of ['root', 'next']) {
      await cluster.ctl(['user', 'add', `${name}:pw`])
      await cluster.ctl(['user', 'grant-role', name, 'root'])
    }
    await cluster.ctl(['auth', 'enable'])
    const signIn = async (name: string) => {
      await user.page.getByLabel('User', { exact: true }).fill(name)
      await user.page.getByLabel('Password').fill('pw')
      await user.confirm('Sign in')
      await user.page.getByRole('button', { name: 'Sign out' }).waitFor()
    }
    await user.open('keys')
    await signIn('root')
    for (const name of ['root', 'next']) {
      await preview(csvOf(`by-${name}/`, 350))
      await user.intercept({ nth: 2 }, (route) =>
        route.continue({ headers: { 'etcd-authorization': 'expired.1' } }),
      )
      await user.press('Write 350 keys')
      await signIn(name)
      if (name === 'root') await user.seeResult('350 keys written.')
    }
    await user.page.getByRole('heading', { name: 'Import keys' }).waitFor()
    expect(await user.page.locator('.jobs li').count()).toBe(0)
    await user.see('1 job stopped halfway')
    await cluster.ctl(['--user', 'root:pw', 'auth', 'disable'])
    expect(await countOf('by-next/')).toBe(128)
  })
})
