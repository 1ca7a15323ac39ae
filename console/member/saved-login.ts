/** A signed-in user. The password is never kept. */
export interface Login {
  readonly user: string
  readonly token: string | undefined
}

/** The part of the Web Storage API that this module uses. */
interface KeyValueStorage {
  getItem(name: string): string | null
  setItem(name: string, value: string): void
  removeItem(name: string): void
}

/** Both may throw, as they do if site data is blocked. The login then ends with the page. */
export interface LoginStorages {
  /** `sessionStorage`: survives a reload, and is copied with the tab. */
  readonly tab: () => KeyValueStorage
  /** `localStorage`: all tabs share it, and it outlives them, so it never holds a token. */
  readonly browser: () => KeyValueStorage
}

/** The valid logins of one user in one browser. Beyond this limit, the oldest one expires. */
const LOGINS_MAX = 100

/**
 * Keeps a tab's login across reloads. Each login has a random id, and is valid only while the
 * browser lists that id for the user. So one tab can end the login of another tab, even of a tab
 * that is closed and later restored.
 */
export class SavedLogin {
  readonly #storages: LoginStorages
  readonly #name: string
  #saved: Readonly<Login & { id: string }> | undefined

  /** Logins are kept per API path, because one reverse proxy may serve several clusters. */
  constructor(storages: LoginStorages, base: URL) {
    this.#storages = storages
    this.#name = `etcd-console.login:${base.pathname}`
  }

  /** The login from before the reload, if it is still valid. */
  load(): Login | undefined {
    ignoringErrors(() => {
      const text = this.#storages.tab().getItem(this.#name) ?? '{}'
      const { user, token, id } = JSON.parse(text) as Record<string, unknown>
      if (typeof user === 'string' && typeof token === 'string' && typeof id === 'string')
        this.#saved = { user, token, id }
    })
    if (this.state() !== 'valid') this.#forget()
    return this.#saved
  }

  /** The previous login of this tab expires. */
  save(login: Login): void {
    this.expire()
    const saved = { ...login, id: Math.random().toString(36).slice(2) }
    ignoringErrors(() => {
      this.#setIds(login.user, [...(this.#ids(login.user) ?? []), saved.id].slice(-LOGINS_MAX))
      this.#saved = saved
      this.#storages.tab().setItem(this.#name, JSON.stringify(saved))
    })
  }

  /** What other tabs have done to this tab's login. `valid` also if nothing is saved. */
  state(): 'valid' | 'expired' | 'signed-out' {
    if (this.#saved === undefined) return 'valid'
    const ids = this.#ids(this.#saved.user)
    if (ids === undefined) return 'signed-out'
    return ids.includes(this.#saved.id) ? 'valid' : 'expired'
  }

  /** Ends this login, in this tab and in its copies. */
  expire(): void {
    const saved = this.#saved
    this.#forget()
    if (saved === undefined) return
    const others = this.#ids(saved.user)?.filter((id) => id !== saved.id)
    if (others !== undefined) ignoringErrors(() => this.#setIds(saved.user, others))
  }

  /** Ends all logins of a user, in all tabs. */
  signOut(user: string): void {
    this.#forget()
    ignoringErrors(() => this.#storages.browser().removeItem(`${this.#name} ${user}`))
  }

  #forget(): void {
    this.#saved = undefined
    ignoringErrors(() => this.#storages.tab().removeItem(this.#name))
  }

  /** Undefined = the user has signed out. */
  #ids(user: string): string[] | undefined {
    return ignoringErrors(() =>
      this.#storages.browser().getItem(`${this.#name} ${user}`)?.split(' '),
    )
  }

  #setIds(user: string, ids: readonly string[]): void {
    this.#storages.browser().setItem(`${this.#name} ${user}`, ids.join(' '))
  }
}

/** Runs an access to the browser's storage, which throws if site data is blocked or full. */
export function ignoringErrors<Result>(access: () => Result): Result | undefined {
  try {
    return access()
  } catch {
    return undefined
  }
}
