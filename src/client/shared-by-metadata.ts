import type { CallOptions } from './calls.js'

/** The metadata that a stream sends. Callers with equal metadata can share a stream. */
export type StreamMetadata = Pick<CallOptions, 'metadata' | 'requireLeader'>

/** One shared object per distinct metadata. Idle objects are evicted when a new one is created. */
export class SharedByMetadata<Shared extends { readonly isIdle: boolean }> {
  readonly #create: (metadata: StreamMetadata) => Shared
  readonly #instances = new Map<string, Shared>()

  constructor(create: (metadata: StreamMetadata) => Shared) {
    this.#create = create
  }

  of({ metadata = {}, requireLeader = false }: StreamMetadata): Shared {
    const names = Object.keys(metadata).sort()
    const key = JSON.stringify([requireLeader, names.map((name) => [name, metadata[name]])])
    const known = this.#instances.get(key)
    if (known !== undefined) return known
    for (const [other, shared] of this.#instances) if (shared.isIdle) this.#instances.delete(other)
    const created = this.#create({ metadata, requireLeader })
    this.#instances.set(key, created)
    return created
  }
}
