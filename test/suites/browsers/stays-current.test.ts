// Goal: every view shows what other clients do, and says when its data is old. Method: Chromium, and
// a table with a row for each view. The member is changed, then frozen, while nobody clicks.

import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { consoleSources } from '../../console/console-sources.js'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { putMany } from '../interop/support/scenarios/many-keys.js'
import { until } from '../interop/support/until.js'
import { ConsoleTab } from './console-tab.js'
import { ConsoleUser } from './console-user.js'
import { Gateway } from './gateway.js'
import { keepPicture } from './pictures.js'

interface Row {
  readonly query?: string
  readonly prepare?: () => Promise<unknown>
  readonly before: string | RegExp
  readonly change: () => Promise<unknown>
  readonly after: string | RegExp
}

describeWith(['daemon', 'chromium', 'etcdctl'], 'the views of the console', () => {
  let cluster: Cluster
  let browser: Browser
  let other: Gateway
  let user: ConsoleUser

  const picture = async (name: string) => keepPicture(name, await user.page.screenshot())

  beforeAll(async () => {
    cluster = await Cluster.start({
      name: 'current',
      kinds: ['ours'],
      flags: ['--auto-disarm-nospace=false', '--bcrypt-cost=4'],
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

  const alarm = (action: string) =>
    other.call('maintenance/alarm', { action, memberID: 1, alarm: 'NOSPACE' })
  const ROWS: Readonly<Record<string, readonly Row[]>> = {
    cluster: [
      {
        before: /^healthy$/,
        change: () => putMany(cluster, { prefix: 'c/', count: 777 }),
        after: /^777$/,
      },
    ],
    keys: [
      {
        query: 'prefix=k/',
        before: 'No keys have this prefix.',
        change: () => other.put('k/in/a', 'first'),
        after: 'first',
      },
      {
        query: 'prefix=k/',
        before: 'first',
        change: () => other.put('k/in/a', 'second'),
        after: 'second',
      },
      {
        query: 'prefix=k/&find=in',
        before: '1 of 1 key found.',
        change: () => other.put('k/in/b'),
        after: /2 of 2 keys found|keys have changed since/,
      },
      {
        query: 'prefix=none&key=k/c',
        before: 'This key does not exist.',
        change: () => other.put('k/c', 'third'),
        after: 'third',
      },
    ],
    // What the user confirms must not change, so a preview has its time, and its writes conditions.
    import: [
      {
        async prepare() {
          const buffer = Buffer.from('key,value\ni,mine\n')
          await user.page.getByLabel('File').setInputFiles({ name: 'i.csv', mimeType: '', buffer })
          await user.press('Preview')
        },
        before: /Compared at \d\d:/,
        change: () => other.put('i', 'theirs').then(() => user.press('Write 1 key')),
        after: 'Another client has changed one of these keys: i.',
      },
    ],
    watch: [
      {
        query: 'prefix=w/',
        before: 'Watching since',
        change: () => other.put('w/a'),
        after: 'w/a',
      },
    ],
    leases: [
      {
        before: 'There are no leases.',
        change: () => other.call('lease/grant', { ID: 255, TTL: 600 }),
        after: '00000000000000ff',
      },
      {
        query: 'id=ff',
        before: '0 keys attached',
        change: () => other.put('l', '', '255'),
        after: '1 key attached',
      },
    ],
    users: [
      {
        before: 'There are no users.',
        change: () => cluster.ctl(['user', 'add', 'root:pw']),
        after: /^root$/,
      },
    ],
    maintenance: [
      { before: 'Download a snapshot', change: () => alarm('ACTIVATE'), after: /^Alarms$/ },
      {
        before: /^Alarms$/,
        change: () =>
          alarm('DEACTIVATE').then(() =>
            user.page.getByRole('heading', { name: 'Alarms' }).waitFor({ state: 'detached' }),
          ),
        after: 'Compact…',
      },
    ],
    v2: [
      {
        before: 'No keys are listed here.',
        change: () => fetch(`${cluster.endpoints[0]}/v2/keys/a?value=new`, { method: 'PUT' }),
        after: /^new$/,
      },
    ],
    charts: [
      {
        before: 'Requests per second',
        async change() {
          const load = () => [
            fetch(`${cluster.endpoints[0]}/v2/keys/a?value=1`, { method: 'PUT' }),
            other.call('lease/keepalive', { ID: 255 }),
          ]
          const rate = user.page.locator('.charts .legend strong').first()
          await until(
            'the chart shows the load',
            async () => {
              for (let count = 0; count < 10; count++) await Promise.all(load())
              return Number.parseInt(await rate.innerText(), 10) >= 10
            },
            90_000,
          )
        },
        after: 'MiB',
      },
    ],
    space: [
      {
        query: 'prefix=s/&on=1',
        before: '0 keys use',
        change: () => other.put('s/a'),
        after: /1 key uses|keys have changed since/,
      },
    ],
  }

  test('the table has every view', () => {
    const names = consoleSources()
      .get('main.ts')
      ?.match(/\w+(?=: create\w+View,)/g)
    expect(Object.keys(ROWS)).toEqual(names)
  })

  test.each(
    Object.entries(ROWS),
  )('%s follows other clients, and notices a frozen member', async (view, rows) => {
    const [member] = cluster.members
    for (const { query = '', prepare, before, change, after } of rows) {
      await user.open(`${view}?${query}`)
      await prepare?.()
      await user.see(before)
      await change()
      await user.see(after)
    }
    await picture(`current ${view}`)
    member?.signal('SIGSTOP')
    onTestFinished(() => member?.signal('SIGCONT'))
    await user.see(/The data below is from \d\d:\d\d:\d\d, and may be out of date/)
    if (view === 'cluster') {
      await user.see('This member is not responding.')
      await expect.poll(() => user.page.getByText(/^healthy$/).isVisible()).toBe(false)
      await picture('frozen member')
    }
    member?.signal('SIGCONT')
    await user.page.locator('.stale').waitFor({ state: 'hidden' })
  })

  test('a click on the link of a view reads it at once, and keeps the focus in it', async () => {
    await user.page.clock.install()
    await user.open('users')
    await user.see('Authentication disabled')
    await user.page.clock.pauseAt(Date.now() + 60_000)
    await cluster.ctl(['user', 'add', 'amy:pw'])
    await user.page.getByRole('row', { name: /^root/ }).getByText('Password…').focus()
    await user.page.getByRole('link', { name: 'Users' }).dispatchEvent('click')
    await user.see('amy')
    await user.page.keyboard.press('Enter')
    await user.see('New password for root')
  })

  test('a poll that finds no write keeps the rows of the last count', async () => {
    await user.open('space?prefix=rows/&on=1')
    await user.see('0 keys use')
    await other.put('rows/a/key')
    await user.see('1 key uses')
    await other.put('rows/b/key')
    await user.see('2 keys use')
    for (let poll = 0; poll < 2; poll++) await user.page.waitForResponse(/kv\/range$/)
    expect(await user.page.getByRole('link', { name: /^rows\// }).count()).toBe(2)
  })

  test('a watch continues in other views', async () => {
    await user.open('watch?prefix=back/')
    await user.see('Watching since')
    await other.put('back/a')
    await user.page.getByRole('link', { name: 'back/a' }).click()
    await user.see('Duplicate…')
    await other.put('back/b')
    await user.page.goBack()
    for (const key of ['back/a', 'back/b'])
      await user.page.getByRole('cell', { name: key }).waitFor()
    await user.open('keys?prefix=elsewhere/')
    await user.page.getByRole('navigation', { name: 'Views' }).getByText('Watch').click()
    await user.page.getByRole('cell', { name: 'back/b' }).waitFor()
    await user.press('Stop')
    await user.see('Stopped at')
  })

  test('a watch misses no event while its member restarts and its user signs in again', async () => {
    const three = await Cluster.start({
      name: 'current-3',
      kinds: ['ours', 'ours', 'ours'],
      flags: ['--bcrypt-cost=4'],
    })
    onTestFinished(() => three.destroy())
    const [own, second] = [three.member('ours1'), three.member('ours2')]
    await three.moveLeader(second)
    const asRoot = (...words: string[]) =>
      three.ctl(['--user', 'root:pw', ...words], { at: second })
    const tab = new ConsoleTab(user.page, own.clientUrl)
    await tab.go('users')
    await tab.see('Authentication disabled')
    await three.ctl(['user', 'add', 'root:pw'])
    await three.ctl(['auth', 'enable'])
    await tab.signIn('root', 'pw')
    await tab.see('Authentication enabled')
    await tab.go('watch?prefix=d/')
    await tab.see('Watching since')
    await asRoot('put', 'd/before', '')
    await tab.see('d/before')
    // After a crash, the member could replay the login from its WAL, and keep the token.
    await own.stop()
    await asRoot('put', 'd/down', '')
    own.start()
    await tab.see('The session of root has ended')
    await asRoot('put', 'd/prompt', '')
    await tab.signIn('root', 'pw')
    await expect.poll(() => tab.row('d/').count()).toBe(3)
    await tab.keepPicture('watch after a restart')

    await tab.go('cluster')
    await tab.press('Remove ours1')
    await until(
      'the member is removed',
      async () => {
        if (await tab.dialog.isVisible())
          await tab.dialog.getByRole('button', { name: 'Remove' }).click({ timeout: 2000 })
        return !own.isRunning
      },
      60_000,
    )
    await tab.page.locator('#gone').getByText('Console of ours2').waitFor()
    await tab.keepPicture('removed member')
  })
})
