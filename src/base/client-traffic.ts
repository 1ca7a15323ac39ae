/** Amounts within a period, or per second. Bytes are read and written by the client. */
export interface ClientTraffic {
  readonly calls: number
  readonly writes: number
  readonly readBytes: number
  readonly writtenBytes: number
}

/** Transferring this many bytes costs a member about as much CPU time as one small call. */
const BYTES_PER_CALL = 10_000

/** The measure by which clients are sorted, in calls. */
export const loadOf = ({ calls, readBytes, writtenBytes }: ClientTraffic): number =>
  calls + (readBytes + writtenBytes) / BYTES_PER_CALL
