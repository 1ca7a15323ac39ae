import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import { keyText } from '../../../base/format/key-text.js'
import type { IndexRange } from './merged-log.js'

/** A lost key is now absent. An uncertain one may be outdated, deleted or absent. */
type KeyState = 'lost' | 'uncertain'
type LossKind = 'unknown-keys' | 'latest-writes' | 'history' | 'metadata' | 'v2'

/** `entry 7`, or `entries 7 to 9, 12`. */
export function entriesText(ranges: readonly IndexRange[]): string {
  const text = ranges.map(({ from, to }) => (from === to ? from : `${from} to ${to}`)).join(', ')
  return `${text.includes(' ') ? 'entries' : 'entry'} ${text}`
}

/** What a rescue could not recover, or cannot vouch for. */
export class Loss {
  /** By key, as a latin1 string. */
  readonly keys = new Map<string, KeyState>()
  readonly #other: { readonly kind: LossKind; readonly message: string }[] = []

  add(kind: LossKind, message: string): void {
    this.#other.push({ kind, message })
  }

  get isEmpty(): boolean {
    return this.keys.size === 0 && this.#other.length === 0
  }

  #sortedKeys(): readonly (readonly [string, KeyState])[] {
    return [...this.keys].sort(([a], [b]) => (a < b ? -1 : 1))
  }

  toJSON(): object {
    const keys = this.#sortedKeys().map(([key, state]) => ({ key: btoa(key), state }))
    return { keys, other: this.#other }
  }

  text(): string {
    if (this.isEmpty) return 'Nothing was lost to missing or corrupt files.\n'
    return [
      '\nNot recovered (an uncertain key may be outdated, deleted or absent):\n',
      ...this.#sortedKeys().map(([key, state]) => `  ${state}: ${keyText(bytesFromLatin1(key))}\n`),
      ...this.#other.map(({ kind, message }) => `  ${kind}: ${message}\n`),
    ].join('')
  }
}
