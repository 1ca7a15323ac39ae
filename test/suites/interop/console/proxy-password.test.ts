// Goal: the console works behind a password-protected proxy while the cluster has authentication,
// and the browser never forgets the proxy's password. Method: nginx as configured in
// docs/operate/proxies.md, with auth_basic. Chromium gets the password only in the first URL, and
// cannot prompt for it again.
import type { ChildProcess } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBrowser } from '../support/clients/browser.js'
import { Cluster } from '../support/cluster.js'
import { endingOf } from '../support/member-process.js'
import { docsLocation, startNginx } from '../support/nginx.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const PROXY_USER = 'Basic b3BzOmRvb3I='

describeWith(['daemon', 'chromium', 'nginx'], 'the console behind a password', () => {
  let cluster: Cluster
  let browser: Browser
  let page: Page
  let proxy: ChildProcess
  let proxied = ''

  const url = (): string => cluster.members[0]?.clientUrl ?? ''
  const ask = (path: string, body: object, headers: Record<string, string> = {}) =>
    fetch(`${url()}/${path}`, { method: 'POST', body: JSON.stringify(body), headers })
  const signIn = async (): Promise<void> => {
    await page.getByLabel('User', { exact: true }).fill('root')
    await page.getByLabel('Password').fill('secret')
    await page.getByRole('dialog').getByRole('button', { name: 'Sign in' }).click()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
  }

  beforeAll(async () => {
    cluster = await Cluster.start({
      name: 'console-password',
      kinds: ['ours'],
      flags: ['--cors=https://x.example:443'],
    })
    for (const [path, body] of [
      ['user/add', { name: 'root', password: 'secret' }],
      ['role/add', { name: 'root' }],
      ['user/grant', { user: 'root', role: 'root' }],
      ['enable', {}],
    ] as const) {
      expect((await ask(`v3/auth/${path}`, body)).status, path).toBe(200)
    }
    const users = join(cluster.directory, 'users')
    writeFileSync(users, 'ops:{PLAIN}door\n')
    const password = `auth_basic "door"; auth_basic_user_file ${users};`
    const nginx = await startNginx(cluster.directory, password + docsLocation(url()))
    proxy = nginx.process
    proxied = nginx.url
    await until('the proxy answers', async () => {
      const answer = await fetch(proxied).catch(() => undefined)
      return answer?.status === 401
    })
    browser = await startBrowser()
    page = await browser.newPage()
    page.setDefaultTimeout(30_000)
  })
  afterAll(async () => {
    await browser?.close()
    proxy?.kill()
    if (proxy !== undefined) await endingOf(proxy)
    await cluster?.destroy()
  })

  test('logs in, watches over a WebSocket, and logs in again when its token is invalid', async () => {
    const sockets: string[] = []
    page.on('websocket', (socket) => sockets.push(socket.url()))
    await page.goto(`${proxied.replace('//', '//ops:door@')}/etcd/console/#/keys`)
    await signIn()
    await page.getByText('There are no keys yet.').waitFor()
    await page.getByRole('navigation').getByRole('link', { name: 'Watch' }).click()
    await page.getByText('Watching since revision').waitFor()
    expect(sockets).toEqual([`${proxied.replace('http', 'ws')}/etcd/v3/watch`])
    // The member forgets its tokens.
    const [member] = cluster.members
    await member?.stop()
    member?.start()
    await signIn()
    await page.getByText('Watching since revision').waitFor()
  })

  test("does not respond to an invalid token with 401, which would clear the proxy's password", async () => {
    const range = { key: 'YQ==' }
    const refused = await ask('v3/kv/range', range, { 'Etcd-Authorization': 'x.1' })
    expect(refused.status).toBe(403)
    // All other clients get the same response as from etcd.
    expect((await ask('v3/kv/range', range, { Authorization: 'x.1' })).status).toBe(401)
    // The proxy's credentials are not treated as a token.
    const both = { Authorization: PROXY_USER, 'Etcd-Authorization': '' }
    expect(await (await ask('v3/kv/range', range, both)).text()).toContain('user name is empty')
  })

  test('does not allow Etcd-Authorization in cross-origin requests', async () => {
    const preflight = await fetch(`${url()}/v3/kv/range`, {
      method: 'OPTIONS',
      headers: {
        Origin: 'https://x.example',
        'Access-Control-Request-Headers': 'etcd-authorization',
      },
    })
    const allowed = preflight.headers.get('access-control-allow-headers') ?? ''
    expect(allowed).toContain('authorization')
    expect(allowed.split(', ')).not.toContain('etcd-authorization')
  })
})
