import { ZERO_INDEX } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { RawNode } from '../../core/raft/raw-node.js'
import type { PeerNetwork } from '../../ports/peer-network.js'
import { WAL_QUEUE_BYTES_MAX } from '../member-settings.js'
import type { MemberComposition, MemberPorts } from './member-composition.js'

/** Raft's log lines carry the logger name, as in etcd. */
const RAFT = { logger: 'raft' }
/** Maximum number of append messages in flight to one follower. */
const INFLIGHT_MESSAGES_MAX = 512
/**
 * Maximum payload in flight to one follower: half of a peer stream's buffer, so that a slow
 * follower applies backpressure before messages are dropped.
 */
const INFLIGHT_BYTES_MAX = 32 * 1024 * 1024
invariant(INFLIGHT_BYTES_MAX < WAL_QUEUE_BYTES_MAX, 'a follower can queue all entries in flight')
/**
 * How long the leader of a single-member cluster waits for a newly added second member, ms.
 * Operators add a member before they start it, and a leader that stepped down meanwhile would need
 * a new election.
 */
const JOIN_GRACE_MS = 60_000

/** Creates the Raft core of a member. */
export function createNode(
  options: Pick<MemberComposition<PeerNetwork>, 'settings' | 'start'> & {
    readonly ports: Pick<MemberPorts<PeerNetwork>, 'entropy' | 'log'>
  },
  { campaigns = true } = {},
): RawNode {
  const { start, settings, ports } = options
  const { log } = ports
  const { appends } = settings
  return new RawNode({
    id: start.id,
    electionTicks: settings.electionTicks,
    heartbeatTicks: 1,
    storage: start.storage,
    applied: start.snapshot?.metadata.index ?? ZERO_INDEX,
    asyncStorageWrites: true,
    checkQuorum: true,
    campaigns,
    requestsOverlap: true,
    rollback: start.rollback,
    dataLoss: start.dataLoss,
    joiningChecksMax: Math.ceil(JOIN_GRACE_MS / settings.electionTimeoutMs),
    preVote: settings.preVote,
    requesterConfirmsRead: true,
    respondsToCommitOnly: false,
    maxInflightMessages: appends?.inflightMessagesMax ?? INFLIGHT_MESSAGES_MAX,
    maxInflightBytes: appends?.inflightBytesMax ?? INFLIGHT_BYTES_MAX,
    ...(appends && { maxSizePerMessageBytes: appends.messageBytesMax }),
    randomBelow: (bound) => ports.entropy.below(bound),
    logger: {
      debug: (text) => {
        if (log.isDebugEnabled) log.debug(text(), RAFT)
      },
      info: (text) => log.info(text(), RAFT),
      warning: (text) => log.warn(text(), RAFT),
      error: (text) => log.error(text(), RAFT),
    },
  })
}
