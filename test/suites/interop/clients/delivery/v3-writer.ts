import { prefixEnd } from '../../support/clients/v3-client.js'
import { pause } from '../../support/until.js'
import { PASSWORD, USER, Writer } from './writer.js'

/** A member that is short of memory rejects writes until it has collected its garbage. */
const ATTEMPTS_MAX = 300

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const rangeOf = (prefix: string) => ({ key: base64(prefix), range_end: base64(prefixEnd(prefix)) })

interface Response {
  readonly header: { readonly revision: string }
  readonly token: string
}

/** Writes through the JSON gateway. */
export class V3Writer extends Writer {
  readonly #keys: string[] = []
  #isAuthEnabled = false

  protected async write(entries: readonly (readonly [string, string])[]): Promise<void> {
    const success = entries.map(([key, value]) => ({
      request_put: { key: base64(key), value: base64(value) },
    }))
    this.#keys.push(...entries.map(([key]) => key))
    const revision = await this.#change('kv/txn', { success })
    for (const [key, value] of entries) this.history.add({ key, value, revision })
  }

  async deleteFilled(): Promise<void> {
    const prefix = `${this.prefix}keys/`
    const revision = await this.#change('kv/deleterange', rangeOf(prefix))
    for (const key of this.#keys) if (key.startsWith(prefix)) this.history.add({ key, revision })
  }

  async compact(): Promise<void> {
    await this.#change('kv/compaction', { revision: this.revision })
  }

  async addUsers(): Promise<void> {
    for (const name of ['root', USER]) {
      await this.#change('auth/user/add', { name, password: PASSWORD })
      await this.#change('auth/role/add', { name })
      await this.#change('auth/user/grant', { user: name, role: name })
    }
    const perm = { permType: 'READWRITE', ...rangeOf(this.prefix) }
    await this.#change('auth/role/grant', { name: USER, perm })
  }

  async enableAuth(): Promise<void> {
    await this.#change('auth/enable', {})
    this.#isAuthEnabled = true
  }

  async revokePermission(): Promise<void> {
    await this.#change('auth/user/revoke', { name: USER, role: USER })
  }

  /** Returns the revision. It logs in each time, because a restart invalidates tokens. */
  async #change(path: string, request: object): Promise<number> {
    const login = this.#isAuthEnabled
      ? await this.#post('auth/authenticate', { name: 'root', password: PASSWORD })
      : undefined
    const revision = Number((await this.#post(path, request, login?.token)).header.revision)
    if (path.startsWith('kv/')) this.revision = Math.max(this.revision, revision)
    return revision
  }

  async #post(path: string, request: object, token?: string): Promise<Response> {
    const headers: Record<string, string> = token === undefined ? {} : { Authorization: token }
    const options = { method: 'POST', headers, body: JSON.stringify(request) }
    for (let attempt = 1; ; attempt++) {
      const response = await fetch(`${this.url}/v3/${path}`, options)
      const text = await response.text()
      if (response.ok) return JSON.parse(text)
      if (!text.includes('too many requests') || attempt === ATTEMPTS_MAX)
        throw new Error(`${path}: ${text}`)
      await pause(100)
    }
  }
}
