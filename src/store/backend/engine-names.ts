/** The engine that is in use. */
export const LIVE = 'leveldb'
/** A snapshot that is being received. It is useless until it is complete. */
export const RECEIVING = 'leveldb.receiving'
/** A complete snapshot that must become the live engine, even after a crash. */
export const INSTALLING = 'leveldb.installing'
/** The live engine before an installation. */
export const REPLACED = 'leveldb.replaced'
/** etcd's database file after its import: with the WAL, it can replace a lost live engine. */
export const IMPORTED_DATABASE = 'imported.db'

const STAGED = /^leveldb\.([0-9a-f]{16})\.staged$/

/**
 * A complete snapshot that waits until its Raft snapshot is durable; the index as 16 hex digits.
 */
export const stagedName = (index: number): string =>
  `leveldb.${index.toString(16).padStart(16, '0')}.staged`

/** The log index in a name that `stagedName` made; undefined for others. */
export function stagedIndex(name: string): number | undefined {
  const digits = STAGED.exec(name)?.[1]
  return digits === undefined ? undefined : Number.parseInt(digits, 16)
}
