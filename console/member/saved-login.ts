/** A signed-in user. The password is never kept. */
export interface Login {
  readonly user: string
  readonly token: string | undefined
}

/** Where a login is kept across reloads. */
export interface LoginStore {
  load(): Login | undefined
  /** Undefined removes the login. */
  save(login: Login | undefined): void
}

/** The part of the Web Storage API that this module uses. */
interface KeyValueStorage {
  getItem(name: string): string | null
  setItem(name: string, value: string): void
  removeItem(name: string): void
}

/**
 * Keeps the login per API path, because one reverse proxy may serve several clusters. `storage`
 * may throw, as `sessionStorage` does if site data is blocked. The login then ends with the page.
 */
export function loginStore(storage: () => KeyValueStorage, base: URL): LoginStore {
  const name = `etcd-console.login:${base.pathname}`
  return {
    load() {
      try {
        const { user, token } = JSON.parse(storage().getItem(name) ?? '{}') as Record<
          string,
          unknown
        >
        return typeof user === 'string' && typeof token === 'string' ? { user, token } : undefined
      } catch {
        return undefined
      }
    },
    save(login) {
      try {
        if (login === undefined) storage().removeItem(name)
        else storage().setItem(name, JSON.stringify(login))
      } catch {
        // Storage is unavailable.
      }
    },
  }
}
