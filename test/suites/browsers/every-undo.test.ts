// Goal: the undo of every bulk write reverts exactly its revisions, also after a reload. Method:
// Chromium, a member with low request limits, and a table with a row for each job that writes.
// Another client changes one of the job's keys before the undo.

import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { consoleSources } from '../../console/console-sources.js'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { ConsoleUser } from './console-user.js'
import { Gateway } from './gateway.js'
import { keepPicture } from './pictures.js'

const COUNT = 150
/** The files that start jobs, which write no key. */
const READ_ONLY = ['export-keys', 'snapshot-job']

interface Row {
  /** The file of the console that starts the job. */
  readonly file: string
  /** Runs before the state that the undo must bring back. */
  readonly prepare?: (prefix: string) => Promise<string>
  /** Runs the job on the `COUNT` keys under `${prefix}a/`. */
  readonly run: (prefix: string, prepared?: string) => Promise<unknown>
}

describeWith(['daemon', 'chromium', 'etcdctl'], 'the undo of the console', () => {
  let cluster: Cluster
  let browser: Browser
  let other: Gateway
  let user: ConsoleUser

  const picture = async (name: string) => keepPicture(name, await user.page.screenshot())

  beforeAll(async () => {
    cluster = await Cluster.start({
      name: 'undo',
      kinds: ['ours'],
      flags: ['--max-txn-ops=64', '--max-request-bytes=262144'],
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

  const startImport = async (prefix: string, isCancelled = false) => {
    const numbers = Array.from({ length: 2 * COUNT }, (_, at) => String(at).padStart(5, '0'))
    const buffer = Buffer.from(numbers.map((at) => `${prefix}a/${at}: imported\n`).join(''))
    await user.open('import')
    await user.page.getByLabel('File').setInputFiles({ name: 'keys.yaml', mimeType: '', buffer })
    await user.press('Preview')
    if (isCancelled)
      await user.intercept({ nth: 3 }, (route) =>
        user.press('Cancel job').then(() => route.continue()),
      )
    await user.press(`Write ${2 * COUNT} keys`)
  }
  const copy = async (prefix: string, target: string, isMove: boolean) => {
    await user.open(`keys?prefix=${prefix}a/`)
    await user.choose('Copy or move…')
    await user.page.getByLabel('New prefix').fill(prefix + target)
    await user.page.getByLabel('Move: delete').setChecked(isMove)
    await user.confirm('Copy or move')
    await user.seeResult(`${COUNT} keys ${isMove ? 'moved' : 'copied'}.`)
  }
  const remove = async (address: string) => {
    await user.open(address)
    await user.choose('Delete all…')
    await user.confirmCount(COUNT, 'Delete')
    await user.seeResult(`${COUNT} keys deleted.`)
  }
  const undo = async () => {
    await user.press('Undo…')
    await user.confirm('Undo')
    await user.seeResult('The changes to')
  }

  const ROWS: Readonly<Record<string, Row>> = {
    import: {
      file: 'import-view',
      run: (prefix) => startImport(prefix).then(() => user.seeResult('300 keys written.')),
    },
    'cancelled import': {
      file: 'import-view',
      run: (prefix) => startImport(prefix, true).then(() => user.seeResult('128 of 300')),
    },
    copy: { file: 'copy-keys', run: (prefix) => copy(prefix, 'z/', false) },
    move: { file: 'copy-keys', run: (prefix) => copy(prefix, 'z/', true) },
    'move into the prefix': { file: 'copy-keys', run: (prefix) => copy(prefix, 'a/old/', true) },
    deletion: { file: 'delete-keys', run: (prefix) => remove(`keys?prefix=${prefix}a/`) },
    'deletion without WebSockets': {
      file: 'delete-keys',
      async run(prefix) {
        await user.page.addInitScript('WebSocket = undefined')
        await remove(`keys?prefix=${prefix}a/&find=0`)
      },
    },
    restore: {
      file: 'restore-keys',
      async prepare(prefix) {
        const revision = await other.put(`${prefix}a/deleted`)
        await cluster.ctl(['del', `${prefix}a/deleted`])
        for (const name of ['00001', '00002', 'newer'])
          await other.put(`${prefix}a/${name}`, 'later')
        return revision
      },
      async run(prefix, revision) {
        await user.open(`keys?prefix=${prefix}&rev=${revision}`)
        await user.press('Restore all…')
        await user.page.getByLabel('Also delete the 1 key').check()
        await picture('restore dialog')
        await user.confirmCount(3, 'Restore')
        await user.seeResult('3 keys restored, and 1 newer key deleted.')
      },
    },
    undo: {
      file: 'restore-keys',
      prepare: (prefix) => copy(prefix, 'z/', true).then(() => ''),
      run: undo,
    },
  }

  test('the table has every job', () => {
    const files = [...consoleSources()].flatMap(([file, text]) =>
      text.includes('startJob(page, ') ? file.replace(/.*\/|\.ts$/g, '') : [],
    )
    expect(new Set(files)).toEqual(
      new Set([...READ_ONLY, ...Object.values(ROWS).map(({ file }) => file)]),
    )
  })

  test.each(Object.entries(ROWS))('%s', async (name, { prepare, run }) => {
    const prefix = `${name.replaceAll(' ', '-')}/`
    for (let at = 0; at < COUNT; at++)
      await other.put(`${prefix}a/${String(at).padStart(5, '0')}`, `${at}`)
    const prepared = await prepare?.(prefix)
    const before = await other.stored(prefix)
    await run(prefix, prepared)
    const after = await other.stored(prefix)
    const theirs =
      Object.keys({ ...before, ...after }).find((key) => before[key] !== after[key]) ?? ''
    for (const key of [theirs, `${prefix}a/unrelated`]) await other.put(key, 'theirs')
    await user.page.reload()
    await user.see('Revisions written: ')
    await user.press('Undo…')
    await user.see(`1 key will be skipped, because it was written again since then: ${theirs}.`)
    await picture(`undo of ${name}`)
    await user.confirm('Undo')
    await user.seeResult('The changes to')
    expect(await other.stored(prefix)).toEqual({
      ...before,
      [theirs]: 'theirs',
      [`${prefix}a/unrelated`]: 'theirs',
    })
  })

  test('a restore in which only newer keys differ says that it deletes them', async () => {
    const revision = await other.put('newer/a')
    await other.put('newer/b')
    await user.open(`keys?prefix=newer/&rev=${revision}`)
    await user.press('Restore all…')
    await user.confirmCount(1, 'Delete')
    await user.seeResult('0 keys restored, and 1 newer key deleted.')
  })

  test('a cluster in which other clients have written the same revisions rejects the undo', async () => {
    const member = cluster.member('ours1')
    const recreate = async () => {
      await member.stop()
      member.wipe()
      member.start()
      await cluster.leader()
    }
    await recreate()
    const buffer = Buffer.from('key,value\nsame,mine\n')
    await user.open('import')
    await user.page.getByLabel('File').setInputFiles({ name: 'a.csv', mimeType: '', buffer })
    await user.press('Preview')
    await user.press('Write 1 key')
    await user.seeResult('1 key written.')
    await recreate()
    await other.put('same', 'theirs')
    await user.page.reload()
    await user.press('Undo…')
    const outcome = user.page.getByText(/Undo the changes to|cannot be undone/)
    expect(await outcome.innerText()).toContain('The job cannot be undone')
  })

  test('a preview names a key that exceeds the low limit', async () => {
    const buffer = Buffer.from(`key,value\nlarge,${'x'.repeat(300_000)}\n`)
    await user.open('import')
    await user.page.getByLabel('File').setInputFiles({ name: 'a.csv', mimeType: '', buffer })
    await user.press('Preview')
    await user.see('1 key is left out: large.')
  })
})
