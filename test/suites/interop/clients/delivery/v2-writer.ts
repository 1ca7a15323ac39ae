import { PASSWORD, USER, Writer } from './writer.js'

/** The events that the v2 store keeps for watches. */
const HISTORY_EVENTS = 1000
const ROOT = `Basic ${Buffer.from(`root:${PASSWORD}`).toString('base64')}`

/** Writes through the v2 API, whose index takes the place of the revision. */
export class V2Writer extends Writer {
  protected async write(entries: readonly (readonly [string, string])[]): Promise<void> {
    for (const [key, value] of entries) {
      const revision = await this.#send('PUT', `keys${key}`, new URLSearchParams({ value }))
      this.history.add({ key, value, revision })
    }
  }

  /** A recursive deletion is one event. */
  async deleteFilled(): Promise<void> {
    const key = `${this.prefix}keys`
    this.history.add({ key, revision: await this.#send('DELETE', `keys${key}?recursive=true`) })
  }

  async compact(): Promise<void> {
    await new V2Writer(this.url, `/elsewhere${this.prefix}`).fill(HISTORY_EVENTS, 1)
  }

  async addUsers(): Promise<void> {
    const permissions = { kv: { read: [`${this.prefix.slice(0, -1)}*`], write: [] } }
    await this.#setAuth(`roles/${USER}`, { role: USER, permissions })
    await this.#setAuth('roles/guest', { role: 'guest' })
    await this.#setAuth('users/root', { user: 'root', password: PASSWORD })
    await this.#setAuth(`users/${USER}`, { user: USER, password: PASSWORD, roles: [USER] })
  }

  async enableAuth(): Promise<void> {
    await this.#setAuth('enable', {})
  }

  async revokePermission(): Promise<void> {
    await this.#setAuth(`users/${USER}`, { user: USER, revoke: [USER] })
  }

  #setAuth(path: string, body: object): Promise<number> {
    return this.#send('PUT', `auth/${path}`, JSON.stringify(body))
  }

  /** Returns the index. */
  async #send(method: string, path: string, body?: URLSearchParams | string): Promise<number> {
    const options = { method, body: body ?? null, headers: { Authorization: ROOT } }
    const response = await fetch(`${this.url}/v2/${path}`, options)
    const text = await response.text()
    if (!response.ok) throw new Error(`${path}: ${text}`)
    const index = Number(response.headers.get('X-Etcd-Index'))
    this.revision = Math.max(this.revision, index)
    return index
  }
}
