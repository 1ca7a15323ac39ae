import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { revision } from '../../../../src/base/ids.js'
import { evaluateRange } from '../../../../src/core/mvcc/range/range-request.js'
import type { Member } from '../../../../src/member/member.js'
import { RangeRequest, RangeResponse } from '../../../../src/wire/rpc.js'
import { describeKeyValue, plainKeyValue } from './describe-response.js'

/** All keys of the workload lie in this range. */
export const WORK_FROM = 'k'
export const WORK_TO = 'l'

/**
 * The workload's keys on a member as of a revision, as text, or the reason why they cannot be read.
 */
export function readAt(member: Pick<Member, 'store'>, at: number): string {
  try {
    return read(member, at)
  } catch (error) {
    return String(error)
  }
}

function read(member: Pick<Member, 'store'>, at: number): string {
  const request = RangeRequest.create({
    key: bytesFromLatin1(WORK_FROM),
    rangeEnd: bytesFromLatin1(WORK_TO),
    revision: revision(at),
  })
  const found = evaluateRange(request, (query) => member.store.range(query))
  if (found.kind === 'failed') return found.code
  const { kvs } = RangeResponse.decode(RangeResponse.encode(found.reply))
  return kvs.map((kv) => describeKeyValue(plainKeyValue(kv))).join(' ')
}
