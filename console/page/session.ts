import type { ByteString } from '../../src/base/bytes/byte-string.js'
import { countOf } from '../../src/base/format/count-text.js'
import { KeyBookmarks } from '../data/keys/key-bookmarks.js'
import { healthOf, readCluster } from '../member/cluster-reader.js'
import { MemberClient, type MemberClientOptions } from '../member/member-client.js'
import type { Login } from '../member/saved-login.js'
import type { Draft } from '../views/key-detail/drafts.js'
import { storage } from './browser-storage.js'

/** The options of the client that are the same for every user. */
export type Connection = Pick<MemberClientOptions, 'base' | 'onUnreachable' | 'visibility'>

interface SessionOptions {
  readonly connection: Connection
  /** Undefined = an anonymous user. */
  readonly login: Login | undefined
  /** Prompts for a sign-in. Undefined = the user has cancelled the prompt, so calls just fail. */
  readonly signIn: (() => Promise<void>) | undefined
}

/**
 * Owns everything that belongs to one user: the token, the calls and watches, the views, the drafts
 * and the recent keys. No user data lives outside a session, so the next user sees none of it.
 */
export class Session {
  readonly calls: MemberClient
  /** Unsaved edits. They survive navigation, but not a reload. */
  readonly drafts = new Map<ByteString, Draft>()
  readonly bookmarks: KeyBookmarks
  /** The cluster requires a user, and nobody has signed in. */
  readonly isSignedOut: boolean
  readonly #end = new AbortController()
  readonly #owned = new Map<unknown, unknown>()
  readonly #warnings: (() => string | undefined)[] = []
  #login: Login | undefined

  constructor({ connection, login, signIn }: SessionOptions) {
    this.#login = login
    this.isSignedOut = signIn === undefined
    this.calls = new MemberClient({
      ...connection,
      signIn,
      signal: this.signal,
      login: () => this.#login,
      explainDelay: async () => healthOf(await readCluster(this.calls)).advice,
    })
    const owner = login === undefined ? '' : ` ${login.user}`
    this.bookmarks = new KeyBookmarks(storage, `${location.pathname}${owner}`)
    this.warnBeforeEnd(() =>
      this.drafts.size === 0 ? undefined : `You have ${countOf(this.drafts.size, 'unsaved edit')}.`,
    )
  }

  /** Undefined = an anonymous user. */
  get user(): string | undefined {
    return this.#login?.user
  }

  /** Aborts when the session ends. All its calls then reject with an `AbortError`. */
  get signal(): AbortSignal {
    return this.#end.signal
  }

  /** Returns the session's one result of `create`, which must be the same function each time. */
  own<Owned>(create: (session: Session) => Owned): Owned {
    if (!this.#owned.has(create)) this.#owned.set(create, create(this))
    return this.#owned.get(create) as Owned
  }

  /** While `warning` returns a sentence, signing out and closing the tab ask first. */
  warnBeforeEnd(warning: () => string | undefined): void {
    this.#warnings.push(warning)
  }

  /** Describes what would be lost if the session ended now. */
  warnings(): string[] {
    return this.#warnings.flatMap((warning) => warning() ?? [])
  }

  /** Replaces the user's token; undefined = it has expired. */
  setToken(token: string | undefined): void {
    if (this.#login !== undefined) this.#login = { user: this.#login.user, token }
  }

  end(): void {
    this.#end.abort()
    this.bookmarks.clearRecent()
  }
}
