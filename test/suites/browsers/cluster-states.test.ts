// Goal: the console leads on from a learner and from a member without a quorum, its start command
// works as printed, and it works alongside etcd. Method: Chromium with real members.
import { spawn } from 'node:child_process'
import { hostname } from 'node:os'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { startBrowser } from '../interop/support/clients/browser.js'
import { Cluster } from '../interop/support/cluster.js'
import { endingOf, type MemberKind, OURS } from '../interop/support/member-process.js'
import { freePort } from '../interop/support/ports.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import { ConsoleTab } from './console-tab.js'

describeWith(['daemon', 'chromium', 'etcdctl', 'etcd-3.7'], 'the console of a cluster', () => {
  let browser: Browser

  const start = async (...kinds: MemberKind[]): Promise<Cluster> => {
    const cluster = await Cluster.start({ name: 'states', kinds, flags: ['--bcrypt-cost=4'] })
    onTestFinished(() => cluster.destroy())
    return cluster
  }
  const open = async (url: string | undefined, address: string): Promise<ConsoleTab> => {
    const context = await browser.newContext()
    onTestFinished(() => context.close())
    await until('the page is served', async () => (await fetch(`${url}/console/`)).ok)
    return ConsoleTab.open(context, url ?? '', address)
  }
  const enableAuth = async (cluster: Cluster): Promise<void> => {
    await cluster.ctl(['user', 'add', 'root:pw'])
    await cluster.ctl(['auth', 'enable'])
  }

  beforeAll(async () => {
    browser = await startBrowser()
  })
  afterAll(() => browser?.close())

  test('the start command of a member with a host name works as printed', async () => {
    const cluster = await start('ours')
    const tab = await open(cluster.endpoints[0], 'cluster')
    await tab.press('Remove ours1')
    await tab.see('It is the only voter')
    await tab.submit('Close')
    const peer = `http://${hostname()}:${await freePort()}`
    const settings = { Name: 'second', 'Client URLs': `http://${hostname()}:${await freePort()}` }
    await tab.press('Add a member…')
    await tab.submit('Add', { Name: ' ', 'Peer URLs': peer })
    await tab.see('The name must not be blank.')
    await tab.submit('Add', { Name: 'ours1' })
    await tab.see('already has a member named ours1')
    await tab.submit('Add', settings)
    const command = await tab.dialog.locator('pre').innerText()
    await tab.keepPicture('start command')
    await tab.submit('Done')
    await tab.page.getByRole('button', { name: 'Start command of' }).click()
    await tab.submit('Show', settings)
    expect(await tab.dialog.locator('pre').innerText()).toBe(command)
    await tab.submit('Done')
    const script = `etcd() { exec ${OURS.map((word) => `'${word}'`).join(' ')} "$@"; }\n${command}`
    const second = spawn('sh', ['-c', script], { cwd: cluster.directory, stdio: 'ignore' })
    onTestFinished(async () => {
      second.kill('SIGKILL')
      await endingOf(second)
    })
    await tab.row('second').getByText(settings['Client URLs']).waitFor()
    await tab.row('second').getByText('learner').waitFor()
  })

  test("a learner's console leads to a voter, which only a user may learn of", async () => {
    const cluster = await start('ours')
    await cluster.ctl(['put', 'shared', 'from a voter'])
    const learner = await cluster.add('ours', { isLearner: true })
    const tab = await open(learner.clientUrl, 'keys?key=shared')
    await tab.see('This member is a learner')
    await tab.keepPicture('learner')
    await tab.page.getByRole('link', { name: 'Console of ours1' }).click()
    await tab.see('from a voter')
    await enableAuth(cluster)
    await tab.go('cluster')
    await tab.see('a learner signs nobody in')
    expect(await (await fetch(`${learner.clientUrl}/console/status`)).text()).not.toContain('ours1')
  })

  test('a member without a quorum serves its page, which continues with the quorum', async () => {
    const cluster = await start('ours', 'ours')
    const [first, second] = [cluster.member('ours1'), cluster.member('ours2')]
    const before = await open(first.clientUrl, 'cluster')
    await before.see('healthy')
    await second.kill()
    await first.kill()
    await before.see('This member is not responding.')
    first.start()
    const tab = await open(first.clientUrl, 'cluster')
    for (const each of [tab, before]) await each.see('is waiting for a quorum')
    await tab.see('Console of ours2')
    await tab.keepPicture('no quorum at the start')
    second.start()
    for (const each of [tab, before]) {
      await each.page.locator('#gone').waitFor({ state: 'hidden' })
      await each.see(/^healthy$/)
    }
    await enableAuth(cluster)
    await tab.dialog.waitFor()
    await second.kill()
    await tab.submit('Sign in', { User: 'root', Password: 'pw' })
    await tab.see('Signing in needs a quorum')
  })

  test('every view works alongside etcd, and only a connected member can become leader', async () => {
    const cluster = await start('ours', 'ours', 'etcd-3.7')
    const [own, etcd] = [cluster.member('ours1'), cluster.member('etcd-3.73')]
    await cluster.moveLeader(own)
    const tab = await open(own.clientUrl, 'maintenance')
    await tab.see('This member is the leader.')
    await cluster.member('ours2').kill()
    await tab.go('cluster')
    await tab.see('1 of 3 members unreachable')
    await tab.go('maintenance')
    await tab.press('Transfer…')
    await tab.dialog.waitFor()
    expect(await tab.dialog.locator('option').allInnerTexts()).toEqual([etcd.name])
    await tab.submit('Transfer')
    await tab.see(`Open the console of ${etcd.name}`)
    await tab.go('cluster')
    await tab.row(etcd.name).getByText('leader').waitFor()
    await tab.see('Checked at')
    await tab.keepPicture('cluster with etcd')
    await tab.go('leases')
    await tab.press('New lease…')
    await tab.submit('Grant')
    await tab.press('Renew', tab.page.getByRole('region', { name: 'Selected lease' }))
    await tab.see('The lease was renewed.')
    await tab.go('watch')
    await tab.see('Watching since revision')
    await cluster.ctl(['put', 'mixed', 'through etcd'], { at: etcd })
    await tab.see('through etcd')
    await tab.go('keys?key=mixed')
    await tab.page.locator('.value').getByText('through etcd').waitFor()
    await tab.go('charts')
    await tab.see(`No history for ${etcd.name}`)
    await tab.press('Show')
    await tab.see(`${etcd.name} does not record slow requests`)
  })
})
