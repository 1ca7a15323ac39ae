import type { Cluster } from '../cluster.js'

const KEYS_A_TRANSACTION = 125

const base64 = (text: string): string => Buffer.from(text).toString('base64')

/** Puts the keys `00000`, `00001` and so on under a prefix, each with a small JSON value. */
export async function putMany(
  cluster: Cluster,
  { prefix, count }: Readonly<{ prefix: string; count: number }>,
): Promise<void> {
  for (let from = 0; from < count; from += KEYS_A_TRANSACTION) {
    const success = Array.from({ length: Math.min(KEYS_A_TRANSACTION, count - from) }, (_, at) => ({
      request_put: {
        key: base64(prefix + String(from + at).padStart(5, '0')),
        value: base64(`{"number":${from + at}}`),
      },
    }))
    const body = JSON.stringify({ success })
    const response = await fetch(`${cluster.endpoints[0]}/v3/kv/txn`, { method: 'POST', body })
    const text = await response.text()
    if (!response.ok) throw new Error(`the keys were not put: ${text}`)
  }
}
