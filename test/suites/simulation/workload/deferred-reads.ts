import type { ApplyOutcome } from '../../../../src/core/apply/outcome.js'
import { queryOf, shapeRange } from '../../../../src/core/mvcc/range/range-request.js'
import { revisionToHold } from '../../../../src/core/mvcc/range/read-position.js'
import type { DeferredRead } from '../../../../src/core/mvcc/txn/response-reads.js'
import type { Member } from '../../../../src/member/member.js'

/**
 * Fills in the results of a response's deferred reads, so that the model checks them too. The rows
 * are read synchronously: further events would change the schedule of every recorded seed.
 */
export function withDeferredReads(
  member: Member,
  { response, deferred }: ApplyOutcome & { kind: 'applied' },
): object {
  if (deferred === undefined) return response
  const { rows } = member.backend
  const { getRows } = rows
  rows.getRows = (mains, subs, done) =>
    done(mains.map((main, at) => rows.getRow(main, subs[at] ?? 0)))
  for (const [message, read] of deferred) {
    const { kvs, more, count } = resultOf(member, read)
    if ('kvs' in message) Object.assign(message, { kvs, more, count })
    else if ('prevKvs' in message) message.prevKvs = kvs
    else Object.assign(message, { prevKv: kvs[0] })
  }
  rows.getRows = getRows
  return response
}

function resultOf({ store }: Member, { request, position }: DeferredRead) {
  const hold = store.hold(revisionToHold(position))
  const cursor = store.openRangeAt(queryOf(request), position, hold)
  const kvs: Uint8Array[] = []
  for (let isEnd = false; !isEnd; ) {
    cursor.next(3, (chunk) => {
      if ('code' in chunk) throw new Error(`a deferred read failed: ${chunk.code}`)
      kvs.push(...chunk.kvs)
      isEnd = chunk.isEnd
    })
  }
  hold.release()
  return shapeRange(request, { kind: 'range', kvs, count: cursor.count, revision: position.main })
}
