import type { CoreClient } from './client.js'
import type { Namespace } from './namespace.js'

/** What the high-level calls of one client or namespace have in common. */
export interface Scope {
  readonly client: CoreClient
  readonly namespace: Namespace
  /** Aborted when the client closes. */
  readonly closing: AbortSignal
  /** The defaults of each request. */
  readonly callOptions: { readonly timeoutMs: number }
}
