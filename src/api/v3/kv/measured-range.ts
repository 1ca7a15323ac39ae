/**
 * A range of whole key-values in key order. The key index has the size of each row, so the response
 * can begin before any value is read. Each chunk is read when the client is ready for it.
 */
import { threshold } from '../../../base/fault-injection/buggify.js'
import type { RpcFailure } from '../../../ports/rpc.js'
import { clientOf } from '../auth/permission-checks.js'
import { failureOf } from '../method.js'
import { ChunkReader } from './chunk-reader.js'
import { storedKeyValues } from './key-value-sources.js'
import { CHUNKED_BYTES_MIN, KEY_VALUES_FIELD } from './large-range.js'
import { type CollectedRange, type CollectorOptions, collectRange } from './range-collector.js'
import { ReadAhead } from './read-ahead.js'

/**
 * Like `collectRange`, for a cursor of whole rows that has the request's own limit and its own
 * hold. `done` may be called synchronously.
 */
export function measureRange(
  options: CollectorOptions,
  done: (result: CollectedRange | RpcFailure) => void,
): void {
  const { context, call, cursor } = options
  const budget = context.responseBudget
  const client = clientOf(context, call)
  let returned = 0
  let length = 0
  const finish = (): void => {
    cursor.rewind()
    const { count } = cursor
    const more = count > returned
    if (length < threshold('range/chunked-bytes', CHUNKED_BYTES_MIN)) {
      collectRange(options, (result) => done('status' in result ? result : { ...result, more }))
      return
    }
    const reader = new ChunkReader(cursor, budget, client)
    const kvs = { field: KEY_VALUES_FIELD, length, count: returned }
    const source = new ReadAhead(storedKeyValues(reader, kvs), budget)
    cursor.onBlocking(() => source.tryStart())
    done({ count, more, returned, source, buffered: undefined })
  }
  const step = (): void => {
    const chunk = call.isCancelled ? ({ code: 'CANCELED' } as const) : cursor.measure()
    if ('code' in chunk) {
      cursor.close()
      done(failureOf(chunk.code))
    } else {
      returned += chunk.returned
      length += chunk.bytes
      if (chunk.isEnd) finish()
      else budget.scheduler.add(step, client)
    }
  }
  budget.scheduler.run(step, client)
}
