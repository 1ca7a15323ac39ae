import { randomBytes } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { sleep } from '../../../../platform/timers.js'
import { PutRequest } from '../../../../wire/rpc.js'

interface LoadOptions {
  readonly clients: readonly EtcdClient[]
  readonly prefix: string
  readonly keyBytes: number
  readonly valueBytes: number
  /** Stops after this many puts. */
  readonly puts?: number
  /** Stops when aborted. Puts in flight are awaited. */
  readonly signal?: AbortSignal
  /** Target puts per second. Default: unlimited. */
  readonly perSecond?: number
  /** Called after each response or error. */
  readonly onPut?: () => void
}

export interface LoadReport {
  readonly perSecond: number
  readonly slowestS: number
  readonly deviationS: number
  /** The count of each error message. */
  readonly failures: ReadonlyMap<string, number>
}

/** Random bytes after the prefix, which spread the keys. */
const RANDOM_BYTES = 8

/** Puts new keys from all clients concurrently. Each client has one request in flight. */
export async function runLoad(options: LoadOptions): Promise<LoadReport> {
  const { clients, prefix, keyBytes, valueBytes, signal, onPut } = options
  const { puts = Number.POSITIVE_INFINITY, perSecond = Number.POSITIVE_INFINITY } = options
  const value = new Uint8Array(valueBytes)
  const padding = new Uint8Array(keyBytes - RANDOM_BYTES)
  const head = bytesFromText(prefix)
  const tookS: number[] = []
  const failures = new Map<string, number>()
  const startedMs = performance.now()
  const isEnded = (): boolean => signal?.aborted === true
  let started = 0
  // Every client adds a listener.
  if (signal !== undefined) setMaxListeners(0, signal)

  const putAll = async (client: EtcdClient): Promise<void> => {
    while (started < puts && !isEnded()) {
      const dueMs = startedMs + (started * 1000) / perSecond
      started += 1
      const early = dueMs - performance.now()
      if (early > 0) await sleep(early, signal)
      if (isEnded()) return
      const key = Buffer.concat([head, randomBytes(RANDOM_BYTES), padding])
      const sentMs = performance.now()
      try {
        await client.call(METHODS.put, PutRequest.create({ key, value }))
        tookS.push((performance.now() - sentMs) / 1000)
      } catch (error) {
        const { goText } = ClientError.from(error)
        failures.set(goText, (failures.get(goText) ?? 0) + 1)
      }
      onPut?.()
    }
  }
  await Promise.all(clients.map(putAll))
  const allS = (performance.now() - startedMs) / 1000
  return { ...spreadOf(tookS), perSecond: tookS.length / allS, failures }
}

function spreadOf(tookS: readonly number[]): Pick<LoadReport, 'slowestS' | 'deviationS'> {
  const mean = tookS.reduce((sum, one) => sum + one, 0) / Math.max(tookS.length, 1)
  const squares = tookS.reduce((sum, one) => sum + (one - mean) ** 2, 0)
  return {
    slowestS: tookS.reduce((most, one) => Math.max(most, one), 0),
    deviationS: Math.sqrt(squares / Math.max(tookS.length, 1)),
  }
}
