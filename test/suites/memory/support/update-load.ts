import { METHODS } from '../../../../src/client/methods.js'
import type { SimpleClient } from '../../../../src/client/simple-client.js'
import * as rpc from '../../../../src/wire/rpc.js'
import { pause } from '../../interop/support/until.js'

const WRITERS = 4

export interface UpdateLoad {
  readonly putCount: number
  readonly putsPerTxn: number
  /** An upper bound, so that the retained history is as small on a fast machine as on a slow one. */
  readonly putsPerSecond: number
  readonly valueBytes: number
  /** The key of each put. */
  readonly keyAt: (at: number) => string
  /** Whether each transaction also deletes the keys that the writer's previous one has put. */
  readonly deletes?: boolean
}

/** Sends the puts in transactions. Rejects with the first error, and retries nothing. */
export async function update(client: SimpleClient, load: UpdateLoad): Promise<void> {
  const { putCount, putsPerTxn, putsPerSecond, keyAt } = load
  const value = Buffer.alloc(load.valueBytes, 'v')
  let count = 0
  const write = async (): Promise<void> => {
    let previous: Buffer[] = []
    while (count < putCount) {
      const keys = Array.from({ length: putsPerTxn }, () => Buffer.from(keyAt(count++)))
      const success = [
        ...keys.map((key) => ({ requestPut: rpc.PutRequest.create({ key, value }) })),
        ...previous.map((key) => ({ requestDeleteRange: rpc.DeleteRangeRequest.create({ key }) })),
      ].map((operation) => rpc.RequestOp.create(operation))
      if (load.deletes === true) previous = keys
      const paced = pause((1000 * WRITERS * putsPerTxn) / putsPerSecond)
      await client.rpc.call(METHODS.txn, { success })
      await paced
    }
  }
  try {
    await Promise.all(Array.from({ length: WRITERS }, write))
  } finally {
    count = putCount
  }
}
