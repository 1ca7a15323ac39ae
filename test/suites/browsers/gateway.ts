/** Changes and reads a member as another client would, through its JSON gateway. */
const base64 = (text: string): string => Buffer.from(text).toString('base64')
const textOf = (encoded = ''): string => Buffer.from(encoded, 'base64').toString()

export class Gateway {
  readonly #url: string

  constructor(url: string | undefined) {
    this.#url = url ?? ''
  }

  /** Rejects with the member's error. */
  async call<Result = Record<string, unknown>>(path: string, body: object = {}): Promise<Result> {
    const response = await fetch(`${this.#url}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    if (!response.ok) throw new Error(await response.text())
    return (await response.json()) as Result
  }

  /** Resolves to the revision. */
  async put(key: string, value = '', lease?: string): Promise<string> {
    const body = { key: base64(key), value: base64(value), lease }
    return (await this.call<{ header: { revision: string } }>('kv/put', body)).header.revision
  }

  /** The values of the keys with a prefix. */
  async stored(prefix: string): Promise<Record<string, string>> {
    type Response = { kvs?: { key: string; value?: string }[] }
    const range = { key: base64(prefix), range_end: base64(`${prefix}\u{10ffff}`) }
    const { kvs = [] } = await this.call<Response>('kv/range', range)
    return Object.fromEntries(kvs.map(({ key, value }) => [textOf(key), textOf(value)]))
  }
}
