// Goal: any number of console tabs can watch at once, although browsers allow six connections per
// host for all tabs. Method: eight watching Chromium tabs, and a ninth that loads other data.
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBrowser } from '../support/clients/browser.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'

const TABS = 8

describeWith(['daemon', 'chromium'], 'eight tabs of the console', () => {
  let cluster: Cluster
  let browser: Browser
  const url = (): string => cluster.members[0]?.clientUrl ?? ''

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'console-tabs', kinds: ['ours'] })
    browser = await startBrowser()
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.destroy()
  })

  test('all get watch events, and a ninth still shows the cluster', async () => {
    // Pages of one context share their connections, as tabs do.
    const context = await browser.newContext()
    const tabs = await Promise.all(Array.from({ length: TABS }, () => context.newPage()))
    for (const tab of tabs) {
      await tab.goto(`${url()}/console/#/watch?prefix=live&on=1`)
      await tab.getByText('Watching since revision').waitFor()
    }
    const more = await context.newPage()
    await more.goto(`${url()}/console/`)
    await more.getByText('healthy').waitFor()
    const body = JSON.stringify({ key: btoa('live/one'), value: btoa('seen by all') })
    const { status } = await fetch(`${url()}/v3/kv/put`, { method: 'POST', body })
    expect(status).toBe(200)
    for (const tab of tabs) await tab.getByRole('cell', { name: 'seen by all' }).waitFor()
    await context.close()
  })
})
