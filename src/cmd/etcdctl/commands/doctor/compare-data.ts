/** Compares the members' keys by their hashes at one revision. */
import { errors } from '../../../../base/errors.js'
import { revision as toRevision } from '../../../../base/ids.js'
import type { EtcdClient } from '../../../../client/client.js'
import { METHODS } from '../../../../client/methods.js'
import { LAG_ENTRIES } from '../../../../diagnosis/check-members.js'
import {
  hasLeader,
  isUp,
  listed,
  listedByValue,
  namesBy,
  type Observation,
} from '../../../../diagnosis/examination.js'
import { hasExtensions } from '../../../../diagnosis/suggestion.js'
import type { CalledMethod } from '../../../../net/grpc/memory-channel.js'
import type { ResponseHeader, StatusResponse } from '../../../../wire/rpc.js'
import { reasonOf } from '../../session/each-endpoint.js'

/**
 * Each round makes every member compute a hash. Only a difference or a compaction causes another
 * round.
 */
const ROUNDS_MAX = 4
/** etcd applies no writes while it hashes, and cannot cancel the call. */
const ETCD_BYTES_MAX = 1e9
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }

interface WithHeader {
  readonly header?: ResponseHeader | undefined
}
type CallAll = <Request, Response extends WithHeader>(
  method: CalledMethod<Request, Response>,
  request: Request,
) => Promise<readonly Response[]>

/** The fields of an `Examination` that the comparison contributes. */
interface Comparison {
  readonly dataDifference?: string | undefined
  readonly unseen: readonly string[]
}

const revisionOf = ({ header }: WithHeader): number => header?.revision ?? 0
const areEqual = (values: readonly unknown[]): boolean => new Set(values).size === 1

function reasonToSkip(one: Observation, newestIndex: number): string | undefined {
  const { member, status, laterAppliedIndex = newestIndex } = one
  if (member.isLearner) return 'a learner reports no hash'
  if (!hasLeader(one) || newestIndex - laterAppliedIndex >= LAG_ENTRIES) return 'not caught up'
  if (hasExtensions(one) || (status?.dbSizeInUse ?? 0) <= ETCD_BYTES_MAX) return undefined
  return 'hashing more than 1 GB would stall the writes of etcd'
}

/**
 * Describes a difference between the members that two rounds have shown; undefined if the members
 * agree. Throws if the hashes could not be compared.
 */
async function findDifference(
  members: readonly Observation[],
  callAll: CallAll,
): Promise<string | undefined> {
  const byMember = (values: readonly number[]): string =>
    listedByValue(namesBy(members, (one) => String(values[members.indexOf(one)])))
  let earlier: readonly StatusResponse[] = []
  let hasDiffered = false
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const statuses = await callAll(METHODS.status, {})
    const indexesOf = (one: StatusResponse): number[] => [one.raftIndex, one.raftAppliedIndex]
    // etcd reads the revision and the indexes at different times, so one status proves nothing.
    const isIdle = round > 0 && areEqual([...earlier, ...statuses].flatMap(indexesOf))
    earlier = statuses
    const revisions = statuses.map(revisionOf)
    if (!areEqual(revisions) && areEqual(statuses.flatMap(indexesOf))) {
      if (isIdle) return `after the same Raft log entry, the revision is ${byMember(revisions)}`
      continue
    }
    const revision = toRevision(Math.min(...revisions))
    try {
      // If the newest revision is compacted, all members hash it in the same way only if the
      // request names no revision.
      const responses = await callAll(METHODS.hashKV, isIdle ? {} : { revision })
      if (isIdle && responses.some((one) => revisionOf(one) !== revision)) continue
      const compacted = responses.map(({ compactRevision }): number => compactRevision)
      if (!areEqual(compacted)) continue
      const hashes = responses.map(({ hash }) => hash)
      if (areEqual(hashes)) return undefined
      // After a compaction at revision 0, etcd's hash omits keys.
      if (compacted.includes(0)) break
      // Without a live key, etcd also hashes the rows that a compaction has yet to remove.
      const count = { ...ALL_KEYS, revision, countOnly: true, serializable: true }
      if ((await callAll(METHODS.range, count)).every((one) => one.count === 0)) return undefined
      if (hasDiffered) return `at revision ${revision}, the hash is ${byMember(hashes)}`
      hasDiffered = true
    } catch (error) {
      if (!errors.COMPACTED.message.endsWith(reasonOf(error))) throw error
    }
  }
  throw new Error('a compaction made the hashes incomparable')
}

/** Compares the voters that have caught up. All calls share `timeoutMs`. */
export async function compareData(
  observations: readonly Observation[],
  connect: (endpoint: string) => Pick<EtcdClient, 'call'>,
  timeoutMs: number,
): Promise<Comparison> {
  const up = observations.filter(isUp)
  if (up.length < 2) return { unseen: [] }
  const newestIndex = Math.max(...up.map(({ status }) => status?.raftIndex ?? 0))
  const skipped = namesBy(up, (one) => reasonToSkip(one, newestIndex))
  const unseen = [...skipped].map(([why, names]) => `Data consistency of ${listed(names)}: ${why}.`)
  const members = up.filter((one) => reasonToSkip(one, newestIndex) === undefined)
  if (members.length < 2) return { unseen }
  const clients = members.map(({ endpoint }) => connect(endpoint))
  const deadlineMs = performance.now() + timeoutMs
  const callAll: CallAll = async (method, request) => {
    const options = { timeoutMs: Math.max(1, Math.ceil(deadlineMs - performance.now())) }
    const responses = await Promise.all(clients.map((one) => one.call(method, request, options)))
    if (responses.some(({ header }, at) => header?.memberId !== members[at]?.member.ID))
      throw new Error('an endpoint leads to several members')
    return responses
  }
  try {
    return { dataDifference: await findDifference(members, callAll), unseen }
  } catch (error) {
    const why = reasonOf(error).replace(/^code = \w+ desc = /, '')
    const advice = 'See "Compare the members" in the manual'
    return { unseen: [...unseen, `Data consistency: ${why}. ${advice}.`] }
  }
}
