/** The storage version: the row of bucket `meta` that says which etcd version a backend is for. */
import { parseVersion, type Version } from '../../../core/membership/cluster-version.js'
import {
  STORAGE_VERSION_KEY,
  storageVersionText,
} from '../../../core/membership/membership-rows.js'
import { type BucketChange, type StoredRows, textRow, valueAt } from './stored-rows.js'

/** Undefined for backends before etcd 3.6 and, as in etcd, if the row is not a valid version. */
export async function storageVersionIn(
  store: Pick<StoredRows, 'rows'>,
): Promise<Version | undefined> {
  const stored = await valueAt(store, 'meta', STORAGE_VERSION_KEY)
  return stored === undefined ? undefined : parseVersion(new TextDecoder().decode(stored))
}

/** The change of bucket `meta` that gives a copy this storage version. */
export function storageVersionChange(version: Version): BucketChange {
  const text = storageVersionText(version)
  if (text !== undefined) return { puts: [textRow(STORAGE_VERSION_KEY, text)] }
  return { keeps: (key) => new TextDecoder().decode(key) !== STORAGE_VERSION_KEY }
}
