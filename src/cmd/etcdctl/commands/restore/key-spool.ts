import { randomUUID } from 'node:crypto'
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { invariant } from '../../../../base/invariant.js'
import type { Entry, Page } from '../../../../key-restore/key-store.js'

const PAGE_BYTES = 2 * 1024 * 1024
const PAGE_KEYS_MAX = 4096

interface Position {
  readonly offset: number
  readonly length: number
  readonly lease: bigint
}

/**
 * Turns changes in revision order into keys in key order. The keys are in memory, and the values in
 * a temporary file. That file has no name, so decrypted values never outlast the process.
 */
export class KeySpool {
  readonly #positions = new Map<string, Position>()
  readonly #file: number
  #bytes = 0

  constructor() {
    const path = join(tmpdir(), `etcdctl-restore-${randomUUID()}`)
    this.#file = openSync(path, 'wx+', 0o600)
    unlinkSync(path)
  }

  put(key: string, value: Uint8Array, lease: bigint): void {
    writeFileSync(this.#file, value)
    this.#positions.set(key, { offset: this.#bytes, length: value.length, lease })
    this.#bytes += value.length
  }

  delete(key: string): void {
    this.#positions.delete(key)
  }

  /** Call it only after the last change. */
  async *pages(): AsyncGenerator<Page, void, void> {
    const sorted = [...this.#positions].sort(([left], [right]) => (left < right ? -1 : 1))
    let remaining = sorted.length
    let [entries, bytes]: [Entry[], number] = [[], 0]
    for (const [key, { offset, length, lease }] of sorted) {
      const value = Buffer.allocUnsafe(length)
      const bytesRead = readSync(this.#file, value, 0, length, offset)
      invariant(bytesRead === length, 'the temporary file has every value')
      entries.push({ key, value: value.toString('latin1'), lease, modRevision: 0 })
      bytes += length
      if (entries.length < Math.min(remaining, PAGE_KEYS_MAX) && bytes < PAGE_BYTES) continue
      yield { entries, remaining }
      remaining -= entries.length
      entries = []
      bytes = 0
    }
  }

  close(): void {
    closeSync(this.#file)
  }
}
