import type { CallContext } from '../../ports/rpc.js'

type CallType = 'unary' | 'stream'
type Series = Readonly<{ client_api_version: string; type: CallType; count: number }>

/** Clients can send any version string. Those beyond these limits are counted as unknown. */
const VERSIONS_MAX = 100
const VERSION_LENGTH_MAX = 64
const UNKNOWN = 'unknown'

/** Counts calls by their `client-api-version` metadata. */
export class ClientVersionCounts {
  readonly #unary = new Map<string, { count: number }>()
  readonly #stream = new Map<string, { count: number }>()

  /** Counts a call, even if it is then rejected. */
  add(type: CallType, call: Pick<CallContext, 'metadata'>): void {
    const counts = type === 'unary' ? this.#unary : this.#stream
    const named = call.metadata('client-api-version') ?? UNKNOWN
    const version = named.length > VERSION_LENGTH_MAX ? UNKNOWN : named
    const isFull = counts.size >= VERSIONS_MAX
    let known = counts.get(version) ?? (isFull ? counts.get(UNKNOWN) : undefined)
    if (known === undefined) {
      known = { count: 0 }
      counts.set(isFull ? UNKNOWN : version, known)
    }
    known.count++
  }

  /** The counts with their labels. */
  series(): readonly Series[] {
    return [...seriesOf('unary', this.#unary), ...seriesOf('stream', this.#stream)]
  }
}

function seriesOf(type: CallType, counts: ReadonlyMap<string, { count: number }>): Series[] {
  return [...counts].map(([version, { count }]) => ({ client_api_version: version, type, count }))
}
