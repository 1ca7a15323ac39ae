import { failureText } from '../src/base/failure-text.js'
import { countOf } from '../src/base/format/count-text.js'
import { readAddress, writeAddress } from './data/address.js'
import { timeText } from './data/format-numbers.js'
import { nameText } from './data/user-name.js'
import { jobPanelOf } from './jobs/job-panel.js'
import type { MemberListResponse } from './member/messages.js'
import { button, h, paragraph } from './page/elements.js'
import { closeDialogs, isDialogOpen, showFormDialog } from './page/form-dialog.js'
import { patch } from './page/patch.js'
import { connectPreviewSwitch } from './page/preview-switch.js'
import { Reachability } from './page/reachability.js'
import type { Staleness } from './page/refresher.js'
import { Refresher } from './page/refresher.js'
import type { Session } from './page/session.js'
import { Sessions } from './page/sessions.js'
import { listenForShortcuts, showShortcuts } from './page/shortcuts.js'
import {
  explanationOf,
  isAborted,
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
import { sessionWatchOf } from './views/keys/session-watch.js'
import { createSpaceView } from './views/keys/space-view.js'
import { createWatchView } from './views/keys/watch-view.js'
import { createLeasesView } from './views/leases-view.js'
import { createV2View } from './views/v2/v2-view.js'

/** The views by their name in the URL: those of the menu, and `import`, which `keys` links to. */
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
const staleNotice = h('p', { class: 'state weak stale', role: 'alert', hidden: true })
const refresher = new Refresher({
  // With an expired token, a poll would replace the open dialog with the sign-in prompt.
  isPaused: () => document.hidden || isDialogOpen(),
  onStale: showStaleness,
  onOverdue: () => void reachability.check(),
})
const sessions = new Sessions(
  {
    base: apiBaseUrl(),
    onUnreachable: () => void reachability.check(),
    visibility: document,
  },
  render,
)
let page: Page = pageOf(sessions.current)
let shown: { readonly name: string; readonly view: View; readonly end: AbortController } | undefined
/** Aborts when the page is rendered again. */
let rendering = new AbortController()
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
    refresher,
    notify(text) {
      if (!isShown()) return
      slot('notice').textContent = text
      clearTimeout(noticeTimer)
      noticeTimer = setTimeout(() => slot('notice').replaceChildren(), NOTICE_MS)
    },
    go(address, isNew = true) {
      if (!isShown()) return
      const isSame = location.hash === address
      if (!isSame) closeDialogs()
      // Avoids `location.hash`: if the page's URL contains a password, Firefox fires no event for
      // the first change.
      if (isNew && !isSame) history.pushState(null, '', address)
      else history.replaceState({ user: session.user }, '', address)
      show()
      if (isSame) refresher.refresh()
    },
  }
}

function showStaleness(stale: Staleness | undefined): void {
  staleNotice.hidden = stale === undefined
  if (stale === undefined) return
  const cause = failureText(stale.cause ?? 'The member has not responded yet.')
  patch(staleNotice, [
    `The data below is from ${timeText(stale.readMs)}, and may be out of date. Cause: ${cause}`,
  ])
}

/** Discards all that the page shows, and renders it again for the current session. */
function render(): void {
  shown?.end.abort()
  shown = undefined
  rendering.abort()
  rendering = new AbortController()
  closeDialogs()
  for (const id of ['main', 'notice', 'user']) slot(id).replaceChildren()
  if (page.session !== sessions.current) {
    if (page.session.user !== undefined) linkWatch(undefined)
    reachability.others = []
    reportStoppedJobs(jobPanelOf(page).list.runningCount)
    page = pageOf(sessions.current)
  }
  slot('main').append(stoppedJobs)
  if (sessions.isPrompting) return
  const { user, isSignedOut } = page.session
  const quiet = { class: 'quiet' }
  if (user !== undefined)
    slot('user').append(nameText(user), ' ', button('Sign out', signOut, quiet))
  if (!isSignedOut)
    refresher.add({ signal: rendering.signal, read: readMemberNames, fail: () => undefined })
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
      text: warnings.map((warning) => paragraph(warning)),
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
    slot('main').replaceChildren(
      stoppedJobs,
      jobPanelOf(page).element,
      staleNotice,
      shown.view.element,
    )
    scrollTo(0, 0)
    for (const item of slot('menu').querySelectorAll('a')) {
      if (readAddress(item.hash).view === name) {
        item.setAttribute('aria-current', 'page')
        document.title = `${item.textContent} – etcd`
      } else item.removeAttribute('aria-current')
    }
  }
  shown.view.show(parameters)
  if (name === 'keys' || name === 'watch') linkWatch(parameters.prefix)
}

/** Points the menu at the running watch, or else at the prefix that the user is looking at. */
function linkWatch(prefix: string | undefined): void {
  const address = sessionWatchOf(sessions.current).address ?? writeAddress('watch', { prefix })
  slot('watch').setAttribute('href', address)
}

/** Shows the name of this member. Every view polls it, so every view notices a frozen member. */
async function readMemberNames(): Promise<void> {
  const { header, members = [] } = await page.calls.call<MemberListResponse>(
    'cluster/member/list',
    { linearizable: false },
  )
  patch(slot('member'), [members.find(({ ID }) => ID === header.member_id)?.name])
  reachability.others = members.flatMap(({ ID, name, isLearner, clientURLs: clientUrls = [] }) =>
    ID === header.member_id || !name || isLearner === true ? [] : { name, clientUrls },
  )
}

/** Not every member serves the v2 API. */
async function offerV2(): Promise<void> {
  const { status } = await page.calls.page('v2/stats/self')
  slot('v2').hidden = status === 404
}

slot('menu').addEventListener('click', ({ target }) => {
  // Browsers ignore a link to the current URL, so refresh the view explicitly.
  if (target instanceof HTMLAnchorElement && target.hash === location.hash && shown)
    page.go(target.hash)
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
  if (!isAborted(event.reason)) page.notify(explanationOf(event.reason))
})
slot('main').replaceChildren()
void reachability.check().then(() => {
  window.addEventListener('hashchange', () => {
    closeDialogs()
    show()
  })
  render()
})
