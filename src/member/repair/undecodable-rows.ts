import { Alarms } from '../../core/apply/alarms.js'
import { readRole, readUser } from '../../core/auth/v3-auth-rows.js'
import { parseLeaseRow } from '../../core/lease/lease-row.js'
import type { EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { engineEntries } from '../../store/backend/backend-view.js'
import { type Bucket, bucketRange } from '../../store/backend/buckets.js'

const ignore = (): void => undefined

/** For each bucket, a function that throws if a start could not decode the row. */
const DECODERS: readonly (readonly [Bucket, (row: EngineEntry) => unknown])[] = [
  ['lease', ({ value }) => parseLeaseRow(value)],
  ['alarm', ({ key }) => new Alarms({ putAlarm: ignore, deleteAlarm: ignore }).restore([key])],
  ['authUsers', readUser],
  ['authRoles', readRole],
]

/**
 * Whether a start would fail on a lease, user, role or alarm. A peer that does not verify its
 * tables sends such rows with valid checksums. The rows are checked one by one, because a list
 * of them may not fit into memory.
 */
export async function hasUndecodableRows(engine: KeyValueEngine): Promise<boolean> {
  for (const [bucket, decode] of DECODERS) {
    for await (const entries of engineEntries(engine, bucketRange(bucket))) {
      try {
        for (const { key, value } of entries) decode({ key: key.subarray(1), value })
      } catch {
        return true
      }
    }
  }
  return false
}
