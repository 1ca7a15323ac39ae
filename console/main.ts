import { readAddress, writeAddress } from './data/address.js'
import { healthOf, readCluster } from './member/cluster-reader.js'
import { MemberClient } from './member/member-client.js'
import type { MemberListResponse } from './member/messages.js'
import { loginStore } from './member/saved-login.js'
import { h } from './page/elements.js'
import { showFormDialog } from './page/form-dialog.js'
import { connectPreviewSwitch } from './page/preview-switch.js'
import { listenForShortcuts, showShortcuts } from './page/shortcuts.js'
import { isAborted, messageOf, type Page, type View, type ViewOptions } from './page/view.js'
import { createUsersView } from './views/auth/users-view.js'
import { createChartsView } from './views/charts/charts-view.js'
import { createClusterView } from './views/cluster/cluster-view.js'
import { createMaintenanceView } from './views/cluster/maintenance-view.js'
import { createImportView } from './views/keys/import-view.js'
import { revisionTimes } from './views/keys/key-location.js'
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
const PROBE_INTERVAL_MS = 2000

const slot = (id: string): HTMLElement => {
  const element = document.getElementById(id)
  if (element === null) throw new Error(`the page has no #${id}`)
  return element
}

/** Shows a banner when the member stops responding, and polls until it responds again. */
class Reachability {
  #isReachable = true
  readonly #waiting = new Map<() => void, AbortSignal>()
  /** Rejects while the member is unreachable. */
  readonly #probe: () => Promise<unknown>

  constructor(probe: () => Promise<unknown>) {
    this.#probe = probe
  }

  report(isReachable: boolean): void {
    if (isReachable === this.#isReachable) return
    this.#isReachable = isReachable
    slot('gone').hidden = isReachable
    if (!isReachable) {
      this.#scheduleProbe()
      return
    }
    const callbacks = [...this.#waiting]
    this.#waiting.clear()
    for (const [callback, signal] of callbacks) if (!signal.aborted) callback()
  }

  whenReachable(callback: () => void, signal: AbortSignal): void {
    if (this.#isReachable) setTimeout(callback, PROBE_INTERVAL_MS)
    else this.#waiting.set(callback, signal)
  }

  #scheduleProbe(): void {
    setTimeout(() => {
      if (this.#isReachable) return
      this.#probe().catch(() => undefined)
      this.#scheduleProbe()
    }, PROBE_INTERVAL_MS)
  }
}

const reachability = new Reachability(() => calls.page('version'))
const calls: MemberClient = new MemberClient({
  base: apiBaseUrl(),
  signIn: () => promptSignIn(),
  onUser: showUser,
  onReachable: (isReachable) => reachability.report(isReachable),
  onRevision: (revision) => revisionTimes.note(Date.now(), Number(revision)),
  visibility: document,
  // Session storage survives a reload, and is cleared when the tab is closed.
  logins: loginStore(() => sessionStorage, apiBaseUrl()),
  explainDelay: async () => healthOf(await readCluster(calls)).advice,
})

/** The console is served one path segment below the APIs, also behind a proxy. */
function apiBaseUrl(): URL {
  const url = new URL('../', document.baseURI)
  // The page's URL may contain credentials, and browsers reject requests to such a URL.
  url.username = ''
  url.password = ''
  return url
}

const promptSignIn = (): Promise<boolean> =>
  showFormDialog({
    title: 'Sign in',
    text: [
      h(
        'p',
        {},
        'Authentication is enabled on this cluster. Sign in as a user that has a password; a client certificate alone cannot sign in.',
      ),
    ],
    fields: [
      { name: 'name', label: 'User' },
      { name: 'password', label: 'Password', type: 'password', isOptional: true },
    ],
    action: 'Sign in',
    submit: ({ name = '', password = '' }) => calls.authenticate(name, password),
  })

function showUser(): void {
  const signOut = h('button', { type: 'button', class: 'quiet' }, 'Sign out')
  signOut.addEventListener('click', () => {
    calls.signOut()
    open()
  })
  slot('user').replaceChildren(...(calls.user === undefined ? [] : [calls.user, ' ', signOut]))
  if (calls.user !== undefined) showMemberName().catch(() => undefined)
}

let noticeTimer: ReturnType<typeof setTimeout> | undefined
const page: Page = {
  calls,
  notify(text) {
    slot('notice').textContent = text
    clearTimeout(noticeTimer)
    noticeTimer = setTimeout(() => slot('notice').replaceChildren(), NOTICE_MS)
  },
  go(address, isNew = true) {
    // Avoids `location.hash`: if the page's URL contains a password, Firefox fires no event for the
    // first change.
    if (isNew && location.hash !== address) history.pushState(null, '', address)
    else history.replaceState(null, '', address)
    show()
  },
  whenReachable: (callback, signal) => reachability.whenReachable(callback, signal),
}

let shown: { readonly name: string; readonly view: View; readonly end: AbortController } | undefined

/** Renders the view that the URL names. */
function show(): void {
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
    slot('main').replaceChildren(shown.view.element)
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

/** Recreates the view, because another user may see different data. */
function open(): void {
  shown?.end.abort()
  shown = undefined
  show()
}

/** Shows the name of the member that serves this page, if the user may read it. */
async function showMemberName(): Promise<void> {
  const { header, members = [] } = await calls.call<MemberListResponse>('cluster/member/list', {
    linearizable: false,
  })
  slot('member').textContent = members.find(({ ID }) => ID === header.member_id)?.name ?? ''
}

/** Not every member serves the v2 API. */
async function offerV2(): Promise<void> {
  const { status } = await calls.page('v2/stats/self')
  slot('v2').hidden = status === 404
}

slot('menu').addEventListener('click', ({ target }) => {
  // Browsers ignore a link to the current URL, so reload the view explicitly.
  if (target instanceof HTMLAnchorElement && target.hash === location.hash) show()
})
if (calls.user === undefined) showMemberName().catch(() => undefined)
else showUser()
offerV2().catch(() => undefined)
for (const skip of document.querySelectorAll('.skip')) {
  skip.addEventListener('click', (event) => {
    // The URL fragment selects the view, so it cannot be used as an anchor.
    event.preventDefault()
    slot('main').focus()
  })
}
slot('shortcuts').addEventListener('click', () => void showShortcuts())
listenForShortcuts()
connectPreviewSwitch(slot('previews') as HTMLInputElement)
// Reports the errors of event handlers that nothing awaits.
window.addEventListener('unhandledrejection', (event) => {
  if (!isAborted(event.reason)) page.notify(messageOf(event.reason))
})
window.addEventListener('hashchange', show)
show()
