import type { SlowRequest } from '../../../wire/overviewpb.js'
import type { OperationRequest } from '../../../wire/raft-envelope.js'
import type { RequestOp, TxnRequest } from '../../../wire/rpc.js'

/** How long a request stays in the list, ms. */
const RETENTION_MS = 3_600_000
const LISTED_MAX = 50
/** The slowest requests are kept per window, so that the list stays full when old ones expire. */
const WINDOW_MS = 600_000
const WINDOWS_MAX = RETENTION_MS / WINDOW_MS + 1
const KEY_BYTES_MAX = 200

interface Keys {
  readonly key: Uint8Array
  readonly rangeEnd?: Uint8Array
}
/** A request as the member's observer reports it. */
export type ObservedRequest =
  | OperationRequest
  | Readonly<{ operation: 'range'; request: Keys }>
  | Readonly<{ operation: 'readonlyTxn'; request: TxnRequest }>

type Entry = Omit<SlowRequest, 'ageMs'> & { readonly endedMs: number }
interface Window {
  readonly sinceMs: number
  readonly requests: Entry[]
}

/** The slowest key-value requests of the last hour, in at most 200 KB. */
export class SlowestRequests {
  readonly #nowMs: () => number
  /** Oldest first. */
  #windows: readonly Window[] = []
  /** A faster request than this does not enter the list, ms. */
  aboveMs = 0

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Starts a new window if the current one is over. Call it periodically. */
  rotate(): void {
    const nowMs = this.#nowMs()
    if (nowMs - (this.#windows.at(-1)?.sinceMs ?? -Infinity) < WINDOW_MS) return
    this.#windows = [...this.#windows, { sinceMs: nowMs, requests: [] }].slice(-WINDOWS_MAX)
    this.aboveMs = 0
  }

  add({
    asked,
    isSuccess,
    tookMs,
  }: Readonly<{ asked: ObservedRequest; isSuccess: boolean; tookMs: number }>): void {
    const keys = keysOf(asked)
    if (keys === undefined) return
    this.rotate()
    const { requests = [] } = this.#windows.at(-1) ?? {}
    const tookMicros = Math.round(tookMs * 1000)
    let at = requests.length
    while (at > 0 && (requests[at - 1]?.tookMicros ?? 0) < tookMicros) at--
    requests.splice(at, 0, {
      ...keys,
      type: `${asked.operation.charAt(0).toUpperCase()}${asked.operation.slice(1)}`,
      tookMicros,
      endedMs: this.#nowMs(),
      failed: !isSuccess,
    })
    if (requests.length > LISTED_MAX) requests.pop()
    if (requests.length === LISTED_MAX) this.aboveMs = (requests.at(-1)?.tookMicros ?? 0) / 1000
  }

  /** The slowest first. */
  list(): readonly SlowRequest[] {
    const nowMs = this.#nowMs()
    return this.#windows
      .flatMap(({ requests }) => requests)
      .filter(({ endedMs }) => nowMs - endedMs < RETENTION_MS)
      .sort((one, other) => other.tookMicros - one.tookMicros)
      .slice(0, LISTED_MAX)
      .map(({ endedMs, ...request }) => ({ ...request, ageMs: Math.round(nowMs - endedMs) }))
  }
}

type ShownKeys = Pick<SlowRequest, 'key' | 'rangeEnd' | 'cut' | 'operations'>

/** Copies only the keys of key-value requests; other requests may hold secrets. */
function keysOf(asked: ObservedRequest): ShownKeys | undefined {
  switch (asked.operation) {
    case 'range':
    case 'put':
    case 'deleteRange':
      return shownKeys(asked.request, 0)
    case 'txn':
    case 'readonlyTxn': {
      const { compare, success, failure } = asked.request
      const all = [...success, ...failure]
      const first = all.map(keysOfOperation).find((keys) => keys !== undefined) ?? compare[0]
      return shownKeys(first, compare.length + all.length)
    }
    default:
      return undefined
  }
}

const keysOfOperation = (operation: RequestOp): Keys | undefined =>
  operation.requestPut ?? operation.requestRange ?? operation.requestDeleteRange

function shownKeys(keys: Keys | undefined, operations: number): ShownKeys {
  const { key = new Uint8Array(0), rangeEnd = new Uint8Array(0) } = keys ?? {}
  const cut = key.length > KEY_BYTES_MAX || rangeEnd.length > KEY_BYTES_MAX
  const shown = (bytes: Uint8Array): Uint8Array => Uint8Array.from(bytes.subarray(0, KEY_BYTES_MAX))
  return { key: shown(key), rangeEnd: shown(rangeEnd), cut, operations }
}
