import { countOf } from '../src/base/format/count-text.js'
import { readAddress, writeAddress } from './data/address.js'
import { nameText } from './data/user-name.js'
import { jobsOf } from './jobs/job-list.js'
import type { MemberListResponse } from './member/messages.js'
import { button, h } from './page/elements.js'
import { closeDialogs, showFormDialog } from './page/form-dialog.js'
import { connectPreviewSwitch } from './page/preview-switch.js'
import { Reachability } from './page/reachability.js'
import type { Session } from './page/session.js'
import { Sessions } from './page/sessions.js'
import { listenForShortcuts, showShortcuts } from './page/shortcuts.js'
import {
  isAborted,
  messageOf,
  type Page,
  SIGN_IN_EVENT,
  type View,
  type ViewOptions,
} from './page/view.js'
import { createUsersView } from './views/auth/users-view.js'
import { createChartsView } from './views/charts/charts-view.js'
import { createClusterView } from './views/cluster/cluster-view.js'
import { createMaintenanceView } from './views/cluster/maintenance-view.js'
import { createImportView } from './views/keys/import-view.js'
import { createKeysView } from './views/keys/keys-view.js'
import { createSpaceView } from './views/keys/space-view.js'
import { createWatchView } from './views/keys/watch-view.js'
import { createLeasesView } from './views/leases-view.js'
import { createV2View } from './views/v2/v2-view.js'

/**
 * The views by their name in the URL: those in the menu of index.html, and `import`, which is
 * reached from `keys`.
 */
const VIEWS: Readonly<Record<string, (options: ViewOptions) => View>> = {
  cluster: createClusterView,
  keys: createKeysView,
  import: createImportView,
  watch: createWatchView,
  leases: createLeasesView,
  users: createUsersView,
  maintenance: createMaintenanceView,
  v2: createV2View,
  charts: createChartsView,
  space: createSpaceView,
}
const FIRST_VIEW = 'cluster'
const NOTICE_MS = 6000

const slot = (id: string): HTMLElement => {
  const element = document.getElementById(id)
  if (element === null) throw new Error(`the page has no #${id}`)
  return element
}

const reachability = new Reachability(slot('gone'), apiBaseUrl())
const sessions = new Sessions(
  {
    base: apiBaseUrl(),
    onReachable: (isReachable) => reachability.report(isReachable),
    visibility: document,
  },
  render,
)
let page: Page = pageOf(sessions.current)
let shown: { readonly name: string; readonly view: View; readonly end: AbortController } | undefined
/** Outlives the session whose jobs it reports. */
const stoppedJobs = h('div', { role: 'alert' })
let noticeTimer: ReturnType<typeof setTimeout> | undefined

/** The console is served one path segment below the APIs, also behind a proxy. */
function apiBaseUrl(): URL {
  const url = new URL('../', document.baseURI)
  // The page's URL may contain credentials, and browsers reject requests to such a URL.
  url.username = ''
  url.password = ''
  return url
}

function pageOf(session: Session): Page {
  const isShown = (): boolean => session === sessions.current && !sessions.isPrompting
  return {
    session,
    sessions,
    calls: session.calls,
    notify(text) {
      if (!isShown()) return
      slot('notice').textContent = text
      clearTimeout(noticeTimer)
      noticeTimer = setTimeout(() => slot('notice').replaceChildren(), NOTICE_MS)
    },
    go(address, isNew = true) {
      if (!isShown()) return
      if (location.hash !== address) closeDialogs()
      // Avoids `location.hash`: if the page's URL contains a password, Firefox fires no event for
      // the first change.
      if (isNew && location.hash !== address) history.pushState(null, '', address)
      else history.replaceState({ user: session.user }, '', address)
      show()
    },
    whenReachable: (callback, signal) => reachability.whenReachable(callback, signal),
  }
}

/** Discards all that the page shows, and renders it again for the current session. */
function render(): void {
  shown?.end.abort()
  shown = undefined
  closeDialogs()
  for (const id of ['main', 'notice', 'user']) slot(id).replaceChildren()
  if (page.session !== sessions.current) {
    if (page.session.user !== undefined) rememberPrefix(undefined)
    reportStoppedJobs(jobsOf(page).runningCount)
    page = pageOf(sessions.current)
  }
  slot('main').append(stoppedJobs)
  if (sessions.isPrompting) return
  const { user, isSignedOut } = page.session
  const quiet = { class: 'quiet' }
  if (user !== undefined)
    slot('user').append(nameText(user), ' ', button('Sign out', signOut, quiet))
  if (!isSignedOut) showMemberName().catch(() => undefined)
  offerV2().catch(() => undefined)
  show()
}

/** The next user may read this report, so it names no key. */
function reportStoppedJobs(count: number): void {
  if (count === 0) return
  const text =
    `${countOf(count, 'job')} stopped halfway, because the session ended. ` +
    'Repeat the action to finish it. '
  const dismiss = button('Dismiss', () => stoppedJobs.replaceChildren())
  stoppedJobs.replaceChildren(h('p', { class: 'state failure' }, text, dismiss))
}

/**
 * An address can contain key names and search text, and the browser's history outlives a session.
 * So each entry records its user, and loses its parameters when anyone else opens it.
 */
function claimAddress(): void {
  const { user } = page.session
  const owner = (history.state as { user?: string } | null)?.user
  if (owner === user) return
  const address = owner === undefined ? undefined : writeAddress(readAddress(location.hash).view)
  history.replaceState({ user }, '', address)
}

async function signOut(): Promise<void> {
  const warnings = page.session.warnings()
  const isConfirmed =
    warnings.length === 0 ||
    (await showFormDialog({
      title: 'Sign out and discard the unfinished work?',
      text: warnings.map((warning) => h('p', {}, warning)),
      action: 'Sign out',
      isDangerous: true,
    }))
  if (isConfirmed) sessions.signOut()
}

/** Renders the view that the URL names. */
function show(): void {
  if (sessions.isPrompting) return
  claimAddress()
  const { view: name, parameters } = readAddress(location.hash)
  const create = VIEWS[name]
  if (create === undefined) {
    page.go(writeAddress(FIRST_VIEW), false)
    return
  }
  if (shown?.name !== name) {
    shown?.end.abort()
    const end = new AbortController()
    shown = { name, end, view: create({ page, signal: end.signal }) }
    slot('main').replaceChildren(stoppedJobs, jobsOf(page).element, shown.view.element)
    scrollTo(0, 0)
    for (const item of slot('menu').querySelectorAll('a')) {
      if (readAddress(item.hash).view === name) {
        item.setAttribute('aria-current', 'page')
        document.title = `${item.textContent} – etcd`
      } else item.removeAttribute('aria-current')
    }
  }
  if (name === 'keys' || name === 'watch') rememberPrefix(parameters.prefix)
  shown.view.show(parameters)
}

/** Makes the Watch entry of the menu follow the prefix that the user is looking at. */
function rememberPrefix(prefix: string | undefined): void {
  slot('watch').setAttribute('href', writeAddress('watch', { prefix }))
}

/** Shows the name of the member that serves this page, if the user may read it. */
async function showMemberName(): Promise<void> {
  const { header, members = [] } = await page.calls.call<MemberListResponse>(
    'cluster/member/list',
    { linearizable: false },
  )
  slot('member').textContent = members.find(({ ID }) => ID === header.member_id)?.name ?? ''
}

/** Not every member serves the v2 API. */
async function offerV2(): Promise<void> {
  const { status } = await page.calls.page('v2/stats/self')
  slot('v2').hidden = status === 404
}

slot('menu').addEventListener('click', ({ target }) => {
  // Browsers ignore a link to the current URL, so reload the view explicitly.
  if (target instanceof HTMLAnchorElement && target.hash === location.hash && shown) show()
})
for (const skip of document.querySelectorAll('.skip')) {
  skip.addEventListener('click', (event) => {
    // The URL fragment selects the view, so it cannot be used as an anchor.
    event.preventDefault()
    slot('main').focus()
  })
}
slot('shortcuts').addEventListener('click', () => void showShortcuts())
listenForShortcuts()
document.addEventListener(SIGN_IN_EVENT, () => void sessions.signIn())
connectPreviewSwitch(slot('previews') as HTMLInputElement)
// Reports the errors of event handlers that nothing awaits.
window.addEventListener('unhandledrejection', (event) => {
  if (!isAborted(event.reason)) page.notify(messageOf(event.reason))
})
slot('main').replaceChildren()
void reachability.untilServing().then(() => {
  window.addEventListener('hashchange', () => {
    closeDialogs()
    show()
  })
  render()
})
