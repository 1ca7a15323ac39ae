// Goal: the console also works in Firefox and WebKit. Method: each opens every view of a real
// member, and exercises the browser-dependent features once: dialogs, keyboard input, WebSockets,
// streams and files.
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import { describeWith } from '../interop/support/requirements.js'
import { putMany } from '../interop/support/scenarios/many-keys.js'
import { until } from '../interop/support/until.js'
import {
  BrowserProcesses,
  type DrivenBrowser,
  startFirefox,
  startWebKit,
} from './driven-browser.js'
import { keepPicture } from './pictures.js'

const BROWSERS = [
  { name: 'Firefox', needs: ['firefox-esr'], start: startFirefox },
  { name: 'WebKit', needs: ['webkit2gtk-driver', 'xvfb'], start: startWebKit },
] as const
/** Each view, and what it shows once it has its data. */
const VIEWS = {
  cluster: 'this member',
  'keys?key=app/00003': '"number": 3',
  'keys?find=00004': '1 of 10 keys found.',
  'watch?on=1': 'Watching since revision',
  leases: 'There are no leases.',
  users: 'Enable…',
  maintenance: 'Download a snapshot',
  v2: 'New directory…',
  charts: 'MiB',
  'space?on=1': '10 keys use',
  import: 'Preview',
}
/** WebDriver's codes for these keys. */
const [ENTER, ARROW_DOWN] = ['\uE007', '\uE015']
const WAIT_MS = 60_000
const NOTE_FAILURES = `window.failures = []
  for (const name of ['error', 'unhandledrejection', 'securitypolicyviolation'])
    addEventListener(name, (event) => failures.push(name + ': ' + (event.message ?? event.reason)))`

for (const { name, needs, start } of BROWSERS) {
  describeWith(['daemon', 'etcdctl', ...needs], `the console in ${name}`, () => {
    let cluster: Cluster
    let processes: BrowserProcesses
    let browser: DrivenBrowser

    const run = (script: string) => browser.send('ExecuteScript', { script, args: [] })
    const open = (address: string) => run(`location.hash = '#/${address}'`)
    const see = (text: string) =>
      until(
        `the page shows ${text}`,
        async () => {
          const shown = String(await run('return document.body.innerText'))
          if (!shown.includes(text)) throw new Error(shown)
          return true
        },
        WAIT_MS,
      )
    const find = async (value: string): Promise<unknown> => {
      const ask = () => browser.send('FindElement', { using: 'xpath', value })
      return Object.values((await until(value, ask, WAIT_MS)) as object)[0]
    }
    /** Retries if the element was re-rendered between the two commands. */
    const click = (path: string) =>
      until(
        `a click on ${path}`,
        async () => {
          await browser.send('ElementClick', { id: await find(path) })
          return true
        },
        WAIT_MS,
      )
    const press = (text: string) => click(`//button[. = '${text}']`)
    const fill = async (label: string, text: string) => {
      const named = `//label[text() = '${label}']`
      const id = await find(`${named}/input | //*[@id = ${named}/@for]`)
      await browser.send('ElementSendKeys', { id, text })
    }
    const type = (value: string) => {
      const actions = ['keyDown', 'keyUp'].map((kind) => ({ type: kind, value }))
      return browser.send('PerformActions', { actions: [{ type: 'key', id: 'keys', actions }] })
    }

    beforeAll(async () => {
      cluster = await Cluster.start({ name, kinds: ['ours'] })
      await putMany(cluster, { prefix: 'app/', count: 10 })
      processes = new BrowserProcesses(join(cluster.directory, 'browser'))
      browser = await start(processes)
      await browser.send('SetWindowRect', { width: 1280, height: 900 })
      await browser.send('Navigate', { url: `${cluster.endpoints[0]}/console/` })
      await run(NOTE_FAILURES)
    })
    afterAll(async () => {
      await processes?.stop()
      await cluster?.destroy()
    })

    test('shows each view', async () => {
      for (const [view, text] of Object.entries(VIEWS)) {
        await open(view)
        await see(text)
        // WebKit's screenshot shows the last painted frame.
        await run(
          'return new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn, 200)))',
        )
        const picture = await browser.send('TakeScreenshot', { full: false })
        keepPicture(`${name} ${view}`, Buffer.from(String(picture), 'base64'))
        expect(
          await run("return document.querySelector('main .failure')?.innerText"),
          view,
        ).toBeNull()
      }
    })

    test('navigates the tree by keyboard, and creates a key in a dialog', async () => {
      await open('keys?prefix=app/')
      await click("//*[@role = 'treeitem'][. = '00001']")
      await see('"number": 1')
      await type(ARROW_DOWN)
      await type(ENTER)
      await see('"number": 2')
      await press('New key…')
      await fill('Value', 'grüß')
      await fill('Key', 'new')
      await press('Create')
      await until('the dialog closes', () => run("return !document.querySelector('dialog')"))
      await see('grüß')
    })

    test('edits a value in the editor', async () => {
      await open('keys?key=app/00009')
      await see('"number": 9')
      await press('Edit')
      await see('Review changes')
      await type('x')
      await see('Invalid JSON in line 1')
      await press('Cancel')
    })

    test('watches over a WebSocket', async () => {
      await open('watch?prefix=live/&on=1')
      await see('Watching since revision')
      await cluster.ctl(['put', 'live/one', 'it has come'])
      await see('it has come')
      const calls = "return performance.getEntriesByType('resource').map(({ name }) => name).join()"
      expect(await run(calls)).not.toContain('/v3/watch')
    })

    test('imports a prefix of a snapshot', async () => {
      const file = join(cluster.directory, 'saved.db')
      await cluster.ctl(['snapshot', 'save', file])
      await open('import?prefix=app/0')
      await fill('File', file)
      await fill('New prefix', `copy/0${ENTER}`)
      await press('Write 10 keys')
      await see('10 keys written.')
      expect(await cluster.ctl(['get', '--print-value-only', 'copy/00007'])).toBe('{"number":7}')
    })

    test('logs in when authentication is enabled, and has recorded no page errors', async () => {
      await cluster.ctl(['user', 'add', 'root:secret'])
      await cluster.ctl(['auth', 'enable'])
      await open('keys?key=app/00005')
      await fill('User', 'root')
      await fill('Password', `secret${ENTER}`)
      await see('"number": 5')
      expect(await run('return failures')).toEqual([])
    })
  })
}
