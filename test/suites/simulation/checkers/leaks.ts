import type { SimulatedNode } from '../node.js'

/**
 * An idle member holds no proposal, watcher, stream, engine snapshot, iterator or unwritten change.
 * Returns what leaked, or undefined.
 */
export function findLeak({
  place,
  member,
  engines,
  memoryBudget,
}: SimulatedNode): string | undefined {
  if (member === undefined) return undefined
  const held: readonly (readonly [string, number])[] = [
    ['proposals', member.pendingProposalCount],
    ['queued proposals', member.admissionMetrics.queuedCount],
    ['reserved bytes of proposals', memoryBudget.bytesOf('proposals')],
    ['watchers', member.hub.watcherCount],
    ['v2 watchers', member.state.v2.watcherCount],
    ['watch streams', member.hub.streamCount],
    ['watch events', member.hub.pendingEventCount],
    ['engine handles', engines.openHandles],
    ['unapplied entries', member.committedIndex - member.appliedIndex],
  ]
  for (const [name, count] of held) {
    if (count !== 0) return `member ${place} holds ${count} ${name} at quiet`
  }
  return undefined
}
