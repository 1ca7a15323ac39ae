/** A FIFO queue in which requests with the same key share one position and leave together. */
export class RequestGroups<Request extends { readonly key: string }> {
  readonly #groups = new Map<string, Set<Request>>()

  get isEmpty(): boolean {
    return this.#groups.size === 0
  }

  add(request: Request): void {
    const group = this.#groups.get(request.key)
    if (group === undefined) this.#groups.set(request.key, new Set([request]))
    else group.add(request)
  }

  /** Removes a request, if it is queued. */
  delete(request: Request): void {
    const group = this.#groups.get(request.key)
    if (group?.delete(request) === true && group.size === 0) this.#groups.delete(request.key)
  }

  /** Dequeues the oldest groups, at most `countMax`. */
  take(countMax: number): [Request, ...Request[]][] {
    const taken: [Request, ...Request[]][] = []
    for (const [key, group] of this.#groups) {
      if (taken.length >= countMax) break
      this.#groups.delete(key)
      taken.push([...group] as [Request, ...Request[]])
    }
    return taken
  }
}
