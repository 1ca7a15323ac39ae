import type { ByteString } from '../../src/base/bytes/byte-string.js'
import { isCompacted, type KeyReader } from './key-reader.js'
import type { KeyValue } from './messages.js'

interface HistoryPage {
  /** The newest first. */
  readonly versions: readonly KeyValue[]
  /** Why there are no older ones; undefined = there may be. */
  readonly end: 'created' | 'compacted' | undefined
}

/** Reads the versions of a key before `newest`, each at the revision just before its successor. */
export async function versionsBefore(
  reader: KeyReader,
  key: ByteString,
  options: Readonly<{ newest: KeyValue; countMax: number }>,
): Promise<HistoryPage> {
  const versions: KeyValue[] = []
  let last = options.newest
  while (versions.length < options.countMax) {
    if (last.mod_revision === last.create_revision) return { versions, end: 'created' }
    const revision = String(BigInt(last.mod_revision) - 1n)
    try {
      const version = await reader.get(key, revision)
      if (version === undefined) return { versions, end: 'created' }
      versions.push(version)
      last = version
    } catch (error) {
      if (!isCompacted(error)) throw error
      return { versions, end: 'compacted' }
    }
  }
  return { versions, end: undefined }
}
