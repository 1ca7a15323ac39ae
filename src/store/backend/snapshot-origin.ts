/** The record of the cluster that saved a snapshot (docs/internals/formats/snapshot.md). */
import { bytesFromLatin1, latin1FromBytes } from '../../base/bytes/latin1.js'
import { type ClusterId, clusterId, idToHex } from '../../base/ids.js'
import type { BoltFile } from '../bolt/bolt-file.js'

export interface SnapshotOrigin {
  readonly clusterId: ClusterId
  /** The cluster's history id, as `formatHistoryId` writes it. */
  readonly history: string
}

const RECORD = /^origin ([0-9a-f]{1,16}) (\S+)\n/

/** The record, as the annotation of a database file. */
export const encodeOrigin = ({ clusterId: id, history }: SnapshotOrigin): Uint8Array =>
  bytesFromLatin1(`origin ${idToHex(id)} ${history}\n`)

/**
 * Undefined if etcd or a release before 2.1.0 saved the file, or another program has changed it.
 */
export function originOfDatabase(file: BoltFile): SnapshotOrigin | undefined {
  const [, id, history] = RECORD.exec(latin1FromBytes(file.annotation())) ?? []
  return history === undefined ? undefined : { clusterId: clusterId(BigInt(`0x${id}`)), history }
}
