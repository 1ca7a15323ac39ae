import { runAtOnce } from '../../../../src/base/scheduling/sliced-work.js'
import type { Model } from '../linearizability/model.js'
import type { SimulatedNode } from '../node.js'
import { readAt } from '../report/describe-store.js'
import { compareHistory } from './restored-history.js'

/** Revisions between the compacted and the newest that are compared. */
const SAMPLES = 20

/**
 * Compares an idle member with the model: keys at many revisions, leases, and their attached keys.
 * Returns what differs, or undefined.
 */
export function compareWithModel(
  { place, member }: SimulatedNode,
  model: Model,
): string | undefined {
  if (member === undefined || !member.isServing) return `member ${place} is not there`
  if (member.currentRevision !== model.revision)
    return `member ${place} is at revision ${member.currentRevision}, the model at ${model.revision}`
  const { compactedRevision } = member.store
  if (compactedRevision !== model.compacted)
    return `member ${place} compacted to ${compactedRevision}, the model to ${model.compacted}`
  const from = Math.max(1, compactedRevision)
  const step = Math.max(1, Math.floor((model.revision - from) / SAMPLES))
  for (let at = model.revision; at >= from; at -= step) {
    const found = readAt(member, at)
    const wanted = model.describeRange(at)
    if (found !== wanted) return `member ${place} at ${at} has ${found}, the model ${wanted}`
  }
  const history = compareHistory(member, model)
  if (history !== undefined) return `member ${place} ${history}`
  const leases = runAtOnce(member.leaseIds()).map(String).sort().join(' ')
  const modelLeases = model.leaseIds().map(String).sort().join(' ')
  if (leases !== modelLeases)
    return `member ${place} has leases ${leases}, the model ${modelLeases}`
  for (const id of model.leaseIds()) {
    const keys = [...member.state.lessor.keysOf(id as never)].sort().join(' ')
    const modelKeys = model.leaseKeys(id).join(' ')
    if (keys !== modelKeys)
      return `member ${place}: lease ${id} holds ${keys}, the model ${modelKeys}`
  }
  return undefined
}
