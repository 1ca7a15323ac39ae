import { type Login, SavedLogin } from '../member/saved-login.js'
import { type Connection, Session } from './session.js'
import { showSignInDialog } from './sign-in-dialog.js'

/** Holds the tab's current session, and replaces it when the user changes. */
export class Sessions {
  readonly #connection: Connection
  readonly #saved: SavedLogin
  readonly #onChange: () => void
  #current: Session
  #prompting: Promise<void> | undefined
  /** The drafts of a user who cancelled the prompt. Only that user gets them back. */
  #kept: Pick<Session, 'user' | 'drafts'> | undefined

  /** `onChange` is called when `current` or `isPrompting` has changed. */
  constructor(connection: Connection, onChange: () => void) {
    this.#connection = connection
    this.#onChange = onChange
    const storages = { tab: () => sessionStorage, browser: () => localStorage }
    this.#saved = new SavedLogin(storages, connection.base)
    this.#current = this.#create(this.#saved.load())
    // A page in the back/forward cache misses storage events.
    for (const type of ['storage', 'pageshow']) addEventListener(type, () => this.#followTabs())
    addEventListener('beforeunload', (event) => {
      if (this.#current.warnings().length > 0) event.preventDefault()
    })
  }

  get current(): Session {
    return this.#current
  }

  /** While the prompt is open, anyone may be at the screen, so the page must show no user data. */
  get isPrompting(): boolean {
    return this.#prompting !== undefined
  }

  /**
   * Drops the token and prompts for a sign-in. The session continues only if its own user signs in.
   * Concurrent callers share one dialog.
   */
  signIn(): Promise<void> {
    if (this.#prompting !== undefined) return this.#prompting
    this.#saved.expire()
    this.#current.setToken(undefined)
    this.#prompting = this.#prompt()
    this.#onChange()
    return this.#prompting
  }

  /** Signs in without a prompt. Rejects with the reason if the member rejects the user. */
  async authenticate(name: string, password: string): Promise<void> {
    const login = await this.#current.calls.authenticate(name, password)
    this.#saved.save(login)
    if (login.user === this.#current.user) this.#current.setToken(login.token)
    else this.#replace(this.#create(login))
  }

  /** Ends the user's sessions in all tabs. */
  signOut(): void {
    const { user } = this.#current
    if (user !== undefined) this.#saved.signOut(user)
    this.#replace(this.#create(undefined))
  }

  async #prompt(): Promise<void> {
    const isSignedIn = await showSignInDialog(this.#current, (name, password) =>
      this.authenticate(name, password),
    )
    if (!isSignedIn && !this.#current.isSignedOut) {
      const { user, drafts } = this.#current
      this.#replace(
        new Session({ connection: this.#connection, login: undefined, signIn: undefined }),
      )
      this.#kept = { user, drafts }
    }
    this.#prompting = undefined
    this.#onChange()
  }

  #followTabs(): void {
    const state = this.#saved.state()
    if (state === 'signed-out') this.signOut()
    else if (state === 'expired') void this.signIn()
  }

  #create(login: Login | undefined): Session {
    return new Session({ connection: this.#connection, login, signIn: () => this.signIn() })
  }

  #replace(next: Session): void {
    if (this.#kept !== undefined && this.#kept.user === next.user)
      for (const [key, draft] of this.#kept.drafts) next.drafts.set(key, draft)
    this.#kept = undefined
    this.#current.end()
    this.#current = next
    this.#onChange()
  }
}
