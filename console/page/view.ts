import type { ByteString } from '../../src/base/bytes/byte-string.js'
import { CallFailure, type MemberClient } from '../member/member-client.js'
import { button, type Child, h, present } from './elements.js'
import type { Session } from './session.js'
import type { Sessions } from './sessions.js'

export type Parameters = Readonly<Record<string, ByteString>>

/** The services shared by all views of one session. They do nothing once it has ended. */
export interface Page {
  readonly session: Session
  readonly sessions: Pick<Sessions, 'signOut' | 'authenticate'>
  /** The session's client. */
  readonly calls: MemberClient
  /** Briefly shows a notification. */
  notify(text: string): void
  /**
   * Navigates to an address. If `isNew` is false, it replaces the current browser history entry.
   */
  go(address: string, isNew?: boolean): void
  /** Calls back once when the member is reachable again, unless `signal` aborts first. */
  whenReachable(callback: () => void, signal: AbortSignal): void
}

/** A page in the menu. An instance lives as long as the URL names it. */
export interface View {
  readonly element: HTMLElement
  show(parameters: Parameters): void
}

export interface ViewOptions {
  readonly page: Page
  /** Aborts when another view is shown. */
  readonly signal: AbortSignal
}

export const isAborted = (error: unknown): boolean =>
  error instanceof DOMException && error.name === 'AbortError'

export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error)

const HINTS: Readonly<Record<CallFailure['kind'], string>> = {
  unreachable: 'The page resumes when the member responds again.',
  'sign-in': 'Authentication is enabled: sign in to continue.',
  denied: 'Your user has no permission for this.',
  late: 'You can retry. The Cluster view shows which members are running.',
  refused: '',
}

/** The event with which an element asks the page to prompt for a sign-in. */
export const SIGN_IN_EVENT = 'sign-in'

/** Shows an error in place of content that failed to load, with a button for the next step. */
export function failureBox(error: unknown, retry?: () => unknown): HTMLElement {
  const kind = error instanceof CallFailure ? error.kind : 'refused'
  const attributes = { class: 'state failure', role: 'alert' }
  if (kind === 'sign-in') {
    const signIn = button('Sign in', () => document.dispatchEvent(new Event(SIGN_IN_EVENT)))
    return h('div', attributes, h('p', {}, HINTS[kind]), signIn)
  }
  return h(
    'div',
    attributes,
    h('p', {}, messageOf(error)),
    HINTS[kind] !== '' && h('p', {}, HINTS[kind]),
    retry !== undefined && button('Try again', retry),
  )
}

export const emptyBox = (...children: readonly Child[]): HTMLElement =>
  h('div', { class: 'state' }, ...children)

/** The delay before the loading indicator appears. */
const LOADING_DELAY_MS = 250

interface FillOptions extends ViewOptions {
  readonly region: HTMLElement
  readonly load: () => Promise<readonly Child[]>
}

/** The latest fill of each region. An earlier one that responds later must not overwrite it. */
const latestFills = new WeakMap<HTMLElement, symbol>()

/** Fills a region with the result of `load`, or with its error. */
export async function fill(options: FillOptions): Promise<void> {
  const { region, load, page, signal } = options
  const id = Symbol()
  latestFills.set(region, id)
  const isLatest = (): boolean => latestFills.get(region) === id
  region.setAttribute('aria-busy', 'true')
  const loading = setTimeout(() => {
    if (isLatest()) region.replaceChildren(h('p', { class: 'state', role: 'status' }, 'Loading…'))
  }, LOADING_DELAY_MS)
  try {
    const children = await load()
    if (isLatest() && !signal.aborted) region.replaceChildren(...present(children))
  } catch (error) {
    if (!isLatest() || signal.aborted || isAborted(error)) return
    const again = (): void => {
      if (isLatest()) void fill(options)
    }
    region.replaceChildren(failureBox(error, again))
    if (error instanceof CallFailure && error.kind === 'unreachable')
      page.whenReachable(again, signal)
  } finally {
    clearTimeout(loading)
    if (isLatest()) region.removeAttribute('aria-busy')
  }
}

/** Runs now and again `intervalMs` after each run finishes. Skips runs while the page is hidden. */
export async function repeat(
  intervalMs: number,
  signal: AbortSignal,
  run: () => Promise<void>,
): Promise<void> {
  while (!signal.aborted) {
    if (!document.hidden) await run()
    await new Promise((resolve) => setTimeout(resolve, intervalMs))
  }
}
