/** The end of a join: the learner becomes a voter. */
import { type ErrorCode, errors } from '../../base/errors.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import type { Log } from '../../ports/log.js'

/** Between two attempts, ms: from the first to the last of these, growing. */
const PAUSE_MS_MIN = 500
const PAUSE_MS_MAX = 10_000

type Outcome = { readonly kind: 'changed' } | { readonly kind: 'failed'; readonly code: ErrorCode }

export interface Promotion {
  readonly member: {
    readonly id: MemberId
    readonly isLearner: boolean
    readonly appliedIndex: number
    readonly committedIndex: number
    readonly members: {
      promote(id: MemberId, done: (outcome: Outcome) => void): void
      promoteSelf(done: (outcome: Outcome) => void): void
    }
    /** Ends once this member has applied all that was committed at the call, or with a failure. */
    linearize(done: (failure: ErrorCode | undefined) => void): void
  }
  readonly log: Log
  readonly isEnding: () => boolean
  readonly sleep: (ms: number) => Promise<unknown>
}

/** One attempt. A leader of etcd with authentication on refuses what another member passes on. */
async function promote(member: Promotion['member']): Promise<Outcome> {
  const { members, id } = member
  const outcome = await new Promise<Outcome>((resolve) => members.promote(id, resolve))
  if (outcome.kind === 'changed' || outcome.code !== 'TIMEOUT') return outcome
  const failure = await new Promise<ErrorCode | undefined>((resolve) => {
    member.linearize(resolve)
  })
  if (failure !== undefined) return { kind: 'failed', code: failure }
  return new Promise((resolve) => members.promoteSelf(resolve))
}

/** Asks the leader to let this member vote, until it does. Resolves when it votes, or ends. */
export async function promoteWhenInStep(promotion: Promotion): Promise<void> {
  const { member, log, isEnding, sleep } = promotion
  let pauseMs = PAUSE_MS_MIN
  let lastCode: ErrorCode | undefined
  while (member.isLearner && !isEnding()) {
    const outcome = await promote(member)
    const fields = { 'local-member-id': idToHex(member.id) }
    if (outcome.kind === 'changed') {
      log.info('in step with the leader: this member votes from now on', fields)
      return
    }
    if (outcome.code !== lastCode) {
      log.info('learning until this member is in step with the leader', {
        ...fields,
        'applied-index': member.appliedIndex,
        'committed-index': member.committedIndex,
        reason: errors[outcome.code].message,
      })
      pauseMs = PAUSE_MS_MIN
    }
    lastCode = outcome.code
    await sleep(pauseMs)
    pauseMs = Math.min(PAUSE_MS_MAX, pauseMs * 2)
  }
}
