// Goal: every action on members, leases, users and roles starts once, and finds out that it was
// applied although its response was lost. Method: Chromium, and a table with a row for each change.
// The rows build on each other. console-keys.test.ts does the same for keys.

import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { CHANGES } from '../../../console/member/change-calls.js'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { freePort } from '../interop/support/ports.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import { ConsoleTab } from './console-tab.js'
import { Gateway } from './gateway.js'

interface Row {
  readonly view: string
  readonly prepare?: () => Promise<unknown>
  /** The button that opens the dialog, and the start of the table row that has it. */
  readonly open: readonly [name: string | RegExp, row?: RegExp]
  readonly fields?: () => Promise<Record<string, string>>
  readonly action: string
  readonly result: string | RegExp
  /** The change does no harm when it is repeated. */
  readonly isRepeated?: true
}

const password = async (label = 'Password') => ({ [label]: 'pw', 'Type it again': 'pw' })
/** Members reject a change until they have been connected to each other for a while. */
const TOO_EARLY = /unhealthy cluster|in sync with leader/

describeWith(['daemon', 'chromium', 'etcdctl'], 'the actions of the console', () => {
  let cluster: Cluster
  let browser: Browser
  let other: Gateway
  let tab: ConsoleTab

  beforeAll(async () => {
    const flags = ['--auto-disarm-nospace=false', '--bcrypt-cost=4']
    cluster = await Cluster.start({ name: 'actions', kinds: ['ours'], flags })
    other = new Gateway(cluster.endpoints[0])
    browser = await startBrowser()
    tab = new ConsoleTab(await browser.newPage(), cluster.endpoints[0] ?? '')
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  const ROWS: Readonly<Record<keyof typeof CHANGES, Row>> = {
    'lease/grant': {
      view: 'leases',
      open: ['New lease…'],
      fields: async () => ({ 'TTL in seconds': '600' }),
      action: 'Grant',
      result: 'was granted.',
    },
    'lease/revoke': {
      view: 'leases',
      open: ['Revoke…'],
      action: 'Revoke',
      result: 'There are no leases.',
    },
    'kv/compaction': {
      view: 'maintenance',
      prepare: () => other.put('a'),
      open: ['Compact…'],
      action: 'Compact',
      result: 'The history was compacted.',
    },
    'maintenance/defragment': {
      view: 'maintenance',
      open: ['Defragment this member…'],
      action: 'Defragment',
      result: 'was defragmented.',
      isRepeated: true,
    },
    'maintenance/alarm': {
      view: 'maintenance',
      prepare: () =>
        other.call('maintenance/alarm', { action: 'ACTIVATE', memberID: 1, alarm: 'NOSPACE' }),
      open: ['Disarm…'],
      action: 'Disarm',
      result: '1 alarm was disarmed.',
      isRepeated: true,
    },
    'auth/user/add': {
      view: 'users',
      open: ['New user…'],
      fields: async () => ({ Name: 'amy', ...(await password()) }),
      action: 'Create',
      result: 'The user amy was created.',
    },
    'auth/role/add': {
      view: 'users',
      open: ['New role…'],
      fields: async () => ({ Name: 'app' }),
      action: 'Create',
      result: 'The role was created.',
    },
    'auth/user/grant': {
      view: 'users',
      open: ['Grant role…'],
      action: 'Grant',
      result: 'The role was granted.',
      isRepeated: true,
    },
    'auth/role/grant': {
      view: 'users',
      open: ['Grant permission…'],
      fields: async () => ({ Key: 'a/' }),
      action: 'Grant',
      result: 'app may now read a/…',
      isRepeated: true,
    },
    'auth/role/revoke': {
      view: 'users',
      open: ['Revoke read: a/…'],
      action: 'Revoke',
      result: 'Revoked the permission',
    },
    'auth/user/revoke': {
      view: 'users',
      open: ['Revoke app'],
      action: 'Revoke',
      result: 'Revoked the role app',
    },
    'auth/role/delete': {
      view: 'users',
      open: ['Delete…', /^app/],
      action: 'Delete',
      result: 'Deleted the role app.',
    },
    'auth/user/delete': {
      view: 'users',
      open: ['Delete…', /^amy/],
      action: 'Delete',
      result: 'Deleted the user amy.',
    },
    'auth/enable': {
      view: 'users',
      open: ['Enable…'],
      fields: () => password('Password for the root user'),
      action: 'Enable',
      result: 'Authentication enabled',
    },
    'auth/user/changepw': {
      view: 'users',
      open: ['Password…'],
      fields: async () => ({ Password: 'new', 'Type it again': 'new' }),
      action: 'Change',
      result: 'The password of root was changed.',
    },
    'auth/disable': {
      view: 'users',
      open: ['Disable…'],
      action: 'Disable',
      result: 'Authentication disabled',
    },
    'cluster/member/add': {
      view: 'cluster',
      open: ['Add a member…'],
      fields: async () => ({ Name: 'new', 'Peer URLs': `http://127.0.0.1:${await freePort()}` }),
      action: 'Add',
      result: '--initial-cluster-state existing',
    },
    'cluster/member/remove': {
      view: 'cluster',
      async prepare() {
        await tab.submit('Done')
        await tab.see('(not started)')
        expect(await tab.page.getByText('Promote…').count()).toBe(0)
      },
      open: [/^Remove/, /not started/],
      action: 'Remove',
      result: 'was removed.',
    },
    'cluster/member/promote': {
      view: 'cluster',
      prepare: () => cluster.add('ours', { isLearner: true }),
      open: ['Promote ours2'],
      action: 'Promote',
      result: 'ours2 was promoted.',
    },
    'maintenance/transfer-leadership': {
      view: 'maintenance',
      open: ['Transfer…'],
      action: 'Transfer',
      result: 'Leadership was transferred.',
    },
  }

  test('the table has every change', () => {
    expect(Object.keys(ROWS).sort()).toEqual(Object.keys(CHANGES).sort())
  })

  test.each(Object.keys(ROWS) as (keyof typeof ROWS)[])('%s', async (path) => {
    const { view, prepare, open, fields, action, result, isRepeated } = ROWS[path]
    const [name, row] = open
    await prepare?.()
    await tab.go(view)
    let sentCount = 0
    await tab.page.route(`**/v3/${path}`, async (route) => {
      if (++sentCount > 1) return route.continue()
      await until(path, async () => !TOO_EARLY.test(await (await route.fetch()).text()))
      await route.abort('connectionreset')
    })
    onTestFinished(() => tab.page.unrouteAll())
    const within = row === undefined ? tab.page : tab.page.getByRole('row', { name: row })
    // Both clicks come before any response, however fast the member is.
    await within
      .getByRole('button', { name, exact: true })
      .and(tab.page.locator(':enabled'))
      .first()
      .evaluate((button) => {
        button.click()
        button.click()
      })
    await tab.submit(action, await fields?.())
    await tab.see(result)
    expect(sentCount).toBe(isRepeated ? 2 : 1)
    expect(await tab.page.locator('dialog').count()).toBe(path === 'cluster/member/add' ? 1 : 0)
  })
})
