/** The last step of a join: promotes the learner to a voter. */
import { type ErrorCode, errors } from '../base/errors.js'
import { idToHex, type MemberId } from '../base/ids.js'
import type { Log } from '../ports/log.js'

/** Bounds of the exponential backoff between attempts, ms. */
const PAUSE_MS_MIN = 500
const PAUSE_MS_MAX = 10_000

type Outcome = { readonly kind: 'changed' } | { readonly kind: 'failed'; readonly code: ErrorCode }

interface Promotion {
  readonly member: {
    readonly id: MemberId
    readonly isLearner: boolean
    readonly appliedIndex: number
    readonly committedIndex: number
    readonly members: {
      promote(id: MemberId, done: (outcome: Outcome) => void): void
      promoteSelf(done: (outcome: Outcome) => void): void
    }
    /** Calls back once this member has applied all entries committed at the call, or on failure. */
    linearize(done: (failure: ErrorCode | undefined) => void): void
  }
  readonly log: Log
  readonly isEnding: () => boolean
  readonly sleep: (ms: number) => Promise<unknown>
}

/** One attempt. With authentication enabled, an etcd leader rejects a forwarded promotion. */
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

/** Requests promotion until it succeeds. Resolves when this member is a voter or shuts down. */
export async function promoteWhenCaughtUp(promotion: Promotion): Promise<void> {
  const { member, log, isEnding, sleep } = promotion
  let pauseMs = PAUSE_MS_MIN
  let lastCode: ErrorCode | undefined
  while (member.isLearner && !isEnding()) {
    const outcome = await promote(member)
    const fields = { 'local-member-id': idToHex(member.id) }
    if (outcome.kind === 'changed') {
      log.info('learner has caught up with the leader and was promoted to voter', fields)
      return
    }
    if (outcome.code !== lastCode) {
      log.info('learner is catching up with the leader; waiting for promotion', {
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
