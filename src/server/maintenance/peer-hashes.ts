import { isError } from '../../base/any-realm.js'
import { DaemonError, type ErrorCode, errors } from '../../base/errors.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import { parseMember } from '../../core/membership/cluster-member.js'
import type { Member } from '../../member/member.js'
import { requestTimeoutMs } from '../../member/member-settings.js'
import type { CallOptions } from '../../net/peer/calls/cluster-discovery.js'
import { getHashKV, type RemoteHash } from '../../net/peer/calls/leader-calls.js'
import type { Log } from '../../ports/log.js'

/** A peer's response to a hash request. */
export interface PeerHash {
  readonly id: MemberId
  readonly peerUrls: readonly string[]
  /** Undefined if the request failed. */
  readonly response: RemoteHash | undefined
  /** Why the request failed. */
  readonly code: ErrorCode | undefined
}

export type HashedMember = Pick<
  Member,
  'id' | 'clusterId' | 'settings' | 'membership' | 'store' | 'backend' | 'alarms' | 'isLeader'
> & {
  readonly linearize: Member['linearize']
  readonly propose: Member['propose']
}

/** A peer to query. */
export interface KnownPeer {
  readonly id: MemberId
  readonly peerUrls: readonly string[]
}

/**
 * The members recorded in the backend. A member without a snapshot learns of its peers only from
 * the Raft log, which is not applied yet at startup.
 */
export function storedMembers({ backend }: Pick<Member, 'backend'>): Promise<readonly KnownPeer[]> {
  return new Promise((resolve) => {
    backend.readBucket('members', (rows) => {
      const members = rows.map(({ value }) => parseMember(new TextDecoder().decode(value)))
      resolve(members.filter((member) => member !== undefined))
    })
  })
}

/** Fetches the KV hash at `revision` from the member at `url`. */
export type FetchHash = (url: string, revision: number) => Promise<RemoteHash>

/** Fetches the KV hash at `revision` from every other member. Never rejects. */
export function fetchPeerHashes(
  member: HashedMember,
  revision: number,
  options: Readonly<{
    calls: CallOptions
    log: Log
    members: readonly KnownPeer[]
    askHash?: FetchHash
  }>,
): Promise<readonly PeerHash[]> {
  const { calls, log, members } = options
  const call = {
    ...calls,
    timeoutMs: requestTimeoutMs(member.settings),
    clusterIdText: idToHex(member.clusterId),
  }
  const { askHash = (url, at) => getHashKV([url], at, call) } = options
  const others = members.filter(({ id }) => id !== member.id)
  const ask = async (id: MemberId, peerUrls: readonly string[]): Promise<PeerHash> => {
    let code: ErrorCode | undefined
    for (const url of peerUrls) {
      try {
        return { id, peerUrls, response: await askHash(url, revision), code: undefined }
      } catch (error) {
        const failure = DaemonError.from(error)
        code = failure.code
        log.warn('failed hash kv request', {
          'local-member-id': idToHex(member.id),
          'requested-revision': revision,
          'remote-peer-endpoint': url,
          error: causeText(failure),
        })
      }
    }
    return { id, peerUrls, response: undefined, code }
  }
  return Promise.all(others.map(({ id, peerUrls }) => ask(id, peerUrls)))
}

const causeText = ({ code, cause }: DaemonError): string =>
  code === 'INTERNAL' && isError(cause) ? cause.message : errors[code].message
