import { createMessage } from './message.js'
import type { Raft } from './raft.js'
import { broadcastHeartbeat } from './replication.js'
import { step } from './step.js'

/** Advances the logical clock by one tick. Returns false if only a counter changed. */
export function tick(raft: Raft): boolean {
  if (raft.role === 'leader') {
    tickHeartbeat(raft)
    return true
  }
  raft.electionElapsed += 1
  const isDue = raft.electionElapsed >= raft.randomizedElectionTimeoutTicks
  if (!isDue || !raft.isPromotable()) return false
  raft.electionElapsed = 0
  step(raft, createMessage({ type: 'MsgHup', from: raft.id }))
  return true
}

function tickHeartbeat(raft: Raft): void {
  const { electionTicks, heartbeatTicks, checkQuorum } = raft.config
  raft.heartbeatElapsed += 1
  raft.electionElapsed += 1
  if (raft.electionElapsed >= electionTicks) {
    raft.electionElapsed = 0
    if (checkQuorum) step(raft, createMessage({ type: 'MsgCheckQuorum', from: raft.id }))
    // Abort a leadership transfer that has not finished within an election timeout.
    raft.abortLeaderTransfer()
  }
  // The quorum check may have made it step down.
  if (raft.role !== 'leader' || raft.heartbeatElapsed < heartbeatTicks) return
  raft.heartbeatElapsed = 0
  broadcastHeartbeat(raft, raft.readOnly.lastPendingContext())
}
