import { humanSize } from '../../base/format/human-size.js'
import { idToHex } from '../../base/ids.js'
import type { Log } from '../../ports/log.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import { Snapshot } from '../../wire/raftpb.js'
import type { ReplicatedState } from '../replicated-state.js'
import type { StartPoint } from './start-point.js'

const NOTHING = new Uint8Array(0)

/** Logs what a restart recovered from its snapshot, with etcd's messages, which tools wait for. */
export function logRecovery(
  { log, start }: { readonly log: Log; readonly start: Pick<StartPoint, 'id' | 'clusterId'> },
  snapshot: LargeSnapshot,
  { backend, membership }: ReplicatedState,
): void {
  const { data, metadata } = snapshot
  const bytes = data.length + Snapshot.encode({ data: NOTHING, metadata }).length
  log.info('recovered v2 store from snapshot', {
    'snapshot-index': metadata.index,
    'snapshot-size': humanSize(bytes),
  })
  const { sizeBytes, inUseBytes } = backend
  log.info('recovered v3 backend from snapshot', {
    'backend-size-bytes': sizeBytes,
    'backend-size': humanSize(sizeBytes),
    'backend-size-in-use-bytes': inUseBytes,
    'backend-size-in-use': humanSize(inUseBytes),
  })
  const { version } = membership
  const cluster = version === undefined ? undefined : `${version.major}.${version.minor}`
  if (cluster !== undefined) {
    log.info('enabled capabilities for version', { 'cluster-version': cluster })
  }
  for (const { id, peerUrls } of membership.members()) {
    log.info('recovered/added member from store', {
      'cluster-id': idToHex(start.clusterId),
      'local-member-id': idToHex(start.id),
      'recovered-remote-peer-id': idToHex(id),
      'recovered-remote-peer-urls': peerUrls,
    })
  }
  if (cluster !== undefined) {
    log.info('set cluster version from store', { 'cluster-version': cluster })
  }
}
