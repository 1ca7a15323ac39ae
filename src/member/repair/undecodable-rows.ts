import { Alarms } from '../../core/apply/alarms.js'
import { V3AuthState } from '../../core/auth/v3-auth-state.js'
import { parseLeaseRow } from '../../core/lease/lease-row.js'
import type { EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { engineEntries } from '../../store/backend/backend-view.js'
import { type Bucket, bucketRange } from '../../store/backend/buckets.js'

const ignore = (): void => undefined

/**
 * Whether a start would fail on a lease, user, role or alarm. A peer that does not verify its
 * tables, as in release 0.11.0, sends such rows with valid checksums.
 */
export async function hasUndecodableRows(engine: KeyValueEngine): Promise<boolean> {
  const read = async (bucket: Bucket): Promise<readonly EngineEntry[]> => {
    const rows: EngineEntry[] = []
    for await (const entries of engineEntries(engine, bucketRange(bucket)))
      for (const { key, value } of entries) rows.push({ key: key.subarray(1), value })
    return rows
  }
  const [leases, alarms] = [await read('lease'), await read('alarm')]
  const stored = {
    auth: await read('auth'),
    authUsers: await read('authUsers'),
    authRoles: await read('authRoles'),
  }
  try {
    for (const { value } of leases) parseLeaseRow(value)
    new Alarms({ putAlarm: ignore, deleteAlarm: ignore }).restore(alarms.map(({ key }) => key))
    new V3AuthState({ putAuth: ignore, deleteAuth: ignore }, stored)
    return false
  } catch {
    return true
  }
}
