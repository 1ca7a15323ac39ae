import type { ByteString } from '../../src/base/bytes/byte-string.js'
import { failureText } from '../../src/base/failure-text.js'
import { withNextStep } from '../data/next-steps.js'
import { CallFailure, type MemberClient } from '../member/member-client.js'
import { button, type Child, h, paragraph } from './elements.js'
import type { Refresher } from './refresher.js'
import type { Session } from './session.js'
import type { Sessions } from './sessions.js'

export type Parameters = Readonly<Record<string, ByteString>>

/** The services shared by all views of one session. They do nothing once it has ended. */
export interface Page {
  readonly session: Session
  readonly sessions: Pick<Sessions, 'signOut' | 'authenticate'>
  /** The session's client. */
  readonly calls: MemberClient
  readonly refresher: Pick<Refresher, 'add' | 'refresh'>
  /** Briefly shows a notification. */
  notify(text: string): void
  /**
   * Navigates to an address. If `isNew` is false, it replaces the current browser history entry.
   */
  go(address: string, isNew?: boolean): void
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

/** An error as the user reads it, with what to do next. */
export const explanationOf = (error: unknown): string => withNextStep(failureText(error))

/** The event with which an element asks the page to prompt for a sign-in. */
export const SIGN_IN_EVENT = 'sign-in'

/** Shows an error in place of content that failed to load, with a button for the next step. */
export function failureBox(error: unknown, retry?: () => unknown): HTMLElement {
  const attributes = { class: 'state failure', role: 'alert' }
  if (error instanceof CallFailure && error.kind === 'sign-in') {
    const signIn = button('Sign in', () => document.dispatchEvent(new Event(SIGN_IN_EVENT)))
    return h(
      'div',
      attributes,
      paragraph('Authentication is enabled: sign in to continue.'),
      signIn,
    )
  }
  return h('div', attributes, paragraph(explanationOf(error)), retry && button('Try again', retry))
}

export const emptyBox = (...children: readonly Child[]): HTMLElement =>
  h('div', { class: 'state' }, ...children)

/** Each call of the result aborts the signal of the call before it. `parent` aborts them all. */
export function signalSequence(parent: AbortSignal): () => AbortSignal {
  let current = new AbortController()
  return () => {
    current.abort()
    current = new AbortController()
    return AbortSignal.any([parent, current.signal])
  }
}
