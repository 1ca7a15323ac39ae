/** What a server adds to the status of a call (google.rpc.Status, in `grpc-status-details-bin`). */
import { bytes, define, message, repeated, signedCounter, string } from './codec.js'

const Any = define('google.protobuf.Any', { typeUrl: string(1), value: bytes(2) })
const Status = define('google.rpc.Status', { details: repeated(message(3, () => Any)) })
const Duration = define('google.protobuf.Duration', {
  seconds: signedCounter(1),
  nanos: signedCounter(2),
})
const RetryInfo = define('google.rpc.RetryInfo', { retryDelay: message(1, () => Duration) })

const RETRY_INFO = 'google.rpc.RetryInfo'

/** The retry delay that a server requests, in ms; undefined if it is absent or invalid. */
export function retryDelayMs(encodedStatus: Uint8Array): number | undefined {
  try {
    const { details } = Status.decode(encodedStatus)
    const found = details.find(({ typeUrl }) => typeUrl.endsWith(`/${RETRY_INFO}`))
    if (found === undefined) return undefined
    const { retryDelay } = RetryInfo.decode(found.value)
    return (retryDelay?.seconds ?? 0) * 1000 + (retryDelay?.nanos ?? 0) / 1e6
  } catch {
    return undefined
  }
}
