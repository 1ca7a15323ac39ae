/** Reads the members' records of their revision over time. */
import { type MemberId, NO_MEMBER } from '../../../../base/ids.js'
import { CommandFailure } from '../../../../cli/command-failure.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { observationOf, type RevisionObservation } from '../../../../key-restore/revision-times.js'
import { STATUS } from '../../../../net/grpc/status.js'
import { RevisionsRequest, RevisionsResponse } from '../../../../wire/overviewpb.js'
import type { Session } from '../../session/session.js'

const REVISIONS = {
  path: '/overviewpb.Overview/Revisions',
  request: RevisionsRequest,
  response: RevisionsResponse,
}

/** One list per member, the oldest observation first. */
export type Observations = readonly (readonly RevisionObservation[])[]

/** Undefined = the endpoints do not record times. A member that is down has an empty list. */
export async function readObservations(session: Session): Promise<Observations | undefined> {
  const client = session.connectTo(await session.settings(), { isQuiet: true })
  const options = { timeoutMs: session.flags.number('command-timeout'), isIdempotent: true }
  const ids = await client.call(METHODS.memberList, {}, options).then(
    ({ members }) => members.map(({ ID }) => ID),
    () => [NO_MEMBER],
  )
  const read = async (memberId: MemberId): Promise<RevisionObservation[] | undefined> => {
    const sentMs = Date.now()
    try {
      const { marks } = await client.call(REVISIONS, { memberId }, options)
      const receivedMs = Date.now()
      return marks.map((mark) => observationOf(mark, sentMs, receivedMs))
    } catch (error) {
      return ClientError.from(error).status === STATUS.UNIMPLEMENTED ? undefined : []
    }
  }
  const lists = (await Promise.all(ids.map(read))).filter((list) => list !== undefined)
  return lists.length === 0 ? undefined : lists
}

export const noTimes = (flag: string): CommandFailure =>
  new CommandFailure(
    `--${flag} needs the times of revisions, which etcd and gRPC proxies do not offer: use --rev`,
  )
