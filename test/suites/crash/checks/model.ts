/** A naive MVCC store, and the requests and responses of the fault test in its terms. */

/** A key at one revision. `value` is the name of the value; a tombstone has version 0. */
export interface Row {
  readonly key: string
  readonly value: string
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
}

export interface Put {
  readonly key: string
  /** Unique in a run. */
  readonly value: string
  readonly paddingBytes: number
}

/** One key, or all keys with a prefix if `key` ends in a slash. */
export interface Read {
  readonly kind: 'read'
  readonly key: string
  readonly revision?: number
  readonly limit?: number
  readonly countOnly?: boolean
  readonly minModRevision?: number
  readonly serializable?: boolean
  readonly isStreamed?: boolean
}

export type Request =
  | Read
  | ({ readonly kind: 'put' } & Put)
  /** `key` is as in a read. */
  | { readonly kind: 'delete'; readonly key: string }
  /** If the guard does not hold, the transaction reads the guard's key instead. */
  | {
      readonly kind: 'txn'
      readonly guard?: { readonly key: string; readonly modRevision: number }
      readonly puts: readonly Put[]
    }

export const isPrefix = (key: string): boolean => key.endsWith('/')

const describeRow = (row: Row): string =>
  `${row.key}=${row.value}@${row.createRevision}/${row.modRevision}/${row.version}`

export const describeRows = (rows: readonly Row[]): string => rows.map(describeRow).join(' ')

export const describeRange = (rows: readonly Row[], count: number): string =>
  `count ${count}: ${describeRows(rows)}`

/** What a request does: the rows that it adds, and its response as a string. */
export interface Effect {
  readonly changes: readonly Row[]
  readonly response: string
}

export class Model {
  /** Revision 1 is the empty store. */
  revision = 1
  /** The rows of each key, oldest first. */
  readonly #rows = new Map<string, Row[]>()
  #sortedKeys: readonly string[] | undefined

  /** The effect that `request` has on the store as of `revision`. Changes nothing. */
  evaluate(request: Request, revision: number): Effect {
    const modRevision = revision + 1
    const written = ({ key, value }: Put): Row => {
      const [previous] = this.#range(key, revision)
      const createRevision = previous?.createRevision ?? modRevision
      return { key, value, createRevision, modRevision, version: (previous?.version ?? 0) + 1 }
    }
    if (request.kind === 'read') return { changes: [], response: this.#read(request, revision) }
    if (request.kind === 'txn') {
      const { guard, puts } = request
      const found = guard === undefined ? [] : this.#range(guard.key, revision)
      if (guard === undefined || guard.modRevision === (found[0]?.modRevision ?? 0)) {
        return { changes: puts.map(written), response: 'succeeded' }
      }
      return { changes: [], response: describeRange(found, found.length) }
    }
    const previous = this.#range(request.key, revision)
    if (request.kind === 'put') {
      return { changes: [written(request)], response: describeRows(previous) }
    }
    const tombstone = { value: '', createRevision: 0, modRevision, version: 0 }
    return {
      changes: previous.map(({ key }) => ({ key, ...tombstone })),
      response: describeRange(previous, previous.length),
    }
  }

  /** Adds the next revision. */
  append(changes: readonly Row[]): void {
    this.revision += 1
    for (const row of changes) {
      const rows = this.#rows.get(row.key)
      if (rows !== undefined) rows.push(row)
      else {
        this.#rows.set(row.key, [row])
        this.#sortedKeys = undefined
      }
    }
  }

  /** Drops the rows that only revisions below `revision` need. */
  compact(revision: number): void {
    for (const rows of this.#rows.values()) {
      rows.splice(0, Math.max(0, lastAt(rows, revision)))
    }
  }

  #read({ key, revision, limit, countOnly, minModRevision = 0 }: Read, current: number): string {
    const all = this.#range(key, revision ?? current)
    const matching = all.filter(({ modRevision }) => modRevision >= minModRevision)
    return describeRange(countOnly === true ? [] : matching.slice(0, limit), all.length)
  }

  #range(key: string, revision: number): Row[] {
    this.#sortedKeys ??= [...this.#rows.keys()].sort()
    const keys = isPrefix(key) ? this.#sortedKeys.filter((one) => one.startsWith(key)) : [key]
    return keys.flatMap((one) => {
      const rows = this.#rows.get(one) ?? []
      const row = rows[lastAt(rows, revision)]
      return row === undefined || row.version === 0 ? [] : row
    })
  }
}

const lastAt = (rows: readonly Row[], revision: number): number =>
  rows.findLastIndex(({ modRevision }) => modRevision <= revision)
