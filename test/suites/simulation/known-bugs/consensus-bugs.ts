import type { LogIndex } from '../../../../src/base/ids.js'
import { EmptyMember } from '../../../../src/core/raft/empty-member.js'
import { LOCAL_APPEND_THREAD } from '../../../../src/core/raft/message.js'
import { RaftLog } from '../../../../src/core/raft/raft-log.js'
import type { RaftMessage } from '../../../../src/core/raft/raw-node.js'
import { DataLossGuard } from '../../../../src/member/raft/data-loss-guard.js'
import { ConfChange } from '../../../../src/wire/raftpb.js'
import type { SimulationOptions } from '../options.js'
import type { KnownBug } from './known-bug.js'
import { changingReady, replaced, shaped, withMessages } from './tools.js'

const LOST_DISKS = (options: SimulationOptions): SimulationOptions => ({
  ...shaped({ 'lost-disk': 12, 'isolate-leader': 6, crash: 3, partition: 3 }, { put: 20 })(options),
  faultMeanMs: 300,
  safetySeconds: 40,
  thinkMeanMs: 100,
})

/** Elections, commitment, proposals and membership. */
export const CONSENSUS_BUGS: readonly KnownBug[] = [
  {
    name: 'a member grants every vote request',
    foundBy: ['durable-first', 'one-leader', 'one-vote'],
    shape: shaped(
      { crash: 10, 'power-loss': 4, 'isolate-leader': 6 },
      {},
      { preVote: false, electionTicks: 3 },
    ),
    create: () =>
      changingReady((ready) => {
        const granted = (message: RaftMessage): RaftMessage =>
          message.type === 'MsgVoteResp' ? { ...message, reject: false } : message
        const messages = ready.messages.map((message): RaftMessage => {
          if (message.responses === undefined) return granted(message)
          return { ...message, responses: message.responses.map(granted) }
        })
        return withMessages(ready, messages)
      }),
  },
  {
    name: 'a proposal is appended twice',
    foundBy: ['applied-twice', 'replay-check', 'no-crash'],
    create: (prng) => ({
      node: (_place, node) => {
        const propose = node.propose.bind(node)
        node.propose = (datas) => {
          const outcome = propose(datas)
          if (prng.perMille(20)) propose(datas)
          return outcome
        }
        return node
      },
    }),
  },
  {
    name: 'a vote for a candidate that lacks entries',
    foundBy: ['leader-completeness', 'commit-history', 'log-matching', 'no-crash'],
    shape: shaped({ 'isolate-leader': 8, 'power-loss': 3 }, { put: 20 }, { preVote: false }),
    install: () => replaced(RaftLog.prototype, 'isUpToDate', () => () => true),
  },
  {
    name: 'a member that has lost its disk votes',
    foundBy: ['leader-completeness', 'commit-history', 'log-matching', 'one-leader', 'one-vote'],
    shape: LOST_DISKS,
    install: () =>
      replaced(EmptyMember.prototype, 'admits', (admits) => {
        return function (this: EmptyMember, message: RaftMessage): boolean {
          const isVoteRequest = message.type === 'MsgVote' || message.type === 'MsgPreVote'
          return isVoteRequest || admits.call(this, message)
        }
      }),
  },
  {
    name: 'a member that has lost its disk bootstraps without asking whether it ran before',
    foundBy: ['leader-completeness', 'commit-history', 'log-matching', 'no-crash'],
    shape: LOST_DISKS,
    install: () => replaced(DataLossGuard.prototype, 'holds', () => () => false),
  },
  {
    name: 'an entry of an earlier term is committed by count',
    foundBy: ['commit-by-count', 'leader-completeness', 'commit-history', 'no-crash'],
    shape: shaped({ 'isolate-leader': 8, crash: 4 }, { put: 10, 'put-large': 30 }),
    install: () =>
      replaced(RaftLog.prototype, 'maybeCommit', () => {
        return function (this: RaftLog, { index }: { readonly index: LogIndex }): boolean {
          if (index <= this.committed || index > this.lastIndex()) return false
          this.commitTo(index)
          return true
        }
      }),
  },
  {
    name: 'entries are appended without a check of the previous entry',
    foundBy: [
      'commit-by-count',
      'log-matching',
      'commit-history',
      'leader-completeness',
      'no-crash',
      'durable-first',
    ],
    shape: shaped({ 'isolate-leader': 8, partition: 4 }, { put: 30 }),
    install: () =>
      replaced(RaftLog.prototype, 'matches', () => {
        return function (this: RaftLog, { index }: { readonly index: LogIndex }): boolean {
          return index <= this.lastIndex()
        }
      }),
  },
  {
    name: 'a membership change takes effect before it is committed',
    foundBy: ['membership', 'no-crash'],
    shape: shaped({ 'replace-member': 8, 'add-learner': 4, 'isolate-leader': 3 }),
    create: () =>
      changingReady((ready, _place, node) => {
        for (const message of ready.messages) {
          if (message.to !== LOCAL_APPEND_THREAD) continue
          for (const { type, data } of message.entries)
            if (type === 'EntryConfChange') node.applyConfChange(ConfChange.decode(data))
        }
        return ready
      }),
  },
]
