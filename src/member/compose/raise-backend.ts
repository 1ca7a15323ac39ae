import type { ReplicatedState } from '../replicated-state.js'
import type { StartPoint } from './start-point.js'

/**
 * Raises the consistent index of a backend from etcd 2.x to its snapshot's index. Such a backend
 * (empty, or from the v3 demo) is complete as of the snapshot but does not record that, and a
 * leader may have to send its state before it applies any entry. Recovery rejects or repairs any
 * other backend that is behind its snapshot.
 */
export function raiseBackendToSnapshot(
  { snapshot }: Pick<StartPoint, 'snapshot'>,
  backend: Pick<ReplicatedState['backend'], 'consistentIndex' | 'setConsistentIndex'>,
): void {
  if (snapshot === undefined || backend.consistentIndex >= snapshot.metadata.index) return
  backend.setConsistentIndex(snapshot.metadata.index, snapshot.metadata.term)
}
