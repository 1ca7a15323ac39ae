import { crc32 } from 'node:zlib'

/** A write that the server has acknowledged. A deletion has no value. */
export interface Write {
  readonly key: string
  readonly revision: number
  readonly value?: string
}

/** The correct output of a driver. */
export interface Expected {
  readonly lines: readonly string[]
  /** The line of each key that remains, without its previous value. */
  readonly keys: ReadonlyMap<string, string>
}

/** The writes of one scenario, with checksums in place of values. */
export class History {
  readonly #events: { key: string; revision: number; sum: number | undefined }[] = []

  add({ key, revision, value }: Write): void {
    const sum = value === undefined ? undefined : crc32(value)
    this.#events.push({ key, revision, sum })
  }

  /** What a watch from `revision` sees. */
  watched(revision: number, hasPrevious: boolean): Expected {
    const lines: string[] = []
    const keys = new Map<string, string>()
    const sums = new Map<string, number | undefined>()
    for (const event of this.#events.toSorted((a, b) => a.revision - b.revision)) {
      const { key, sum } = event
      const start = `${sum === undefined ? 'DELETE' : 'PUT'} ${key} ${event.revision} ${sum ?? 0}`
      if (event.revision >= revision) lines.push(`${start} ${(hasPrevious && sums.get(key)) || 0}`)
      sums.set(key, sum)
      if (sum === undefined) keys.delete(key)
      else keys.set(key, `${start} 0`)
    }
    return { lines, keys }
  }

  /** What a list sees. */
  listed(): Expected {
    const { keys } = this.watched(0, false)
    return { lines: [...keys.values()].sort(), keys }
  }
}
