import { DaemonError, type ErrorCode } from '../../base/errors.js'
import { idToHex, leaseId, type MemberId } from '../../base/ids.js'
import { BATCH_CALLS_MAX, SINGLE_CALLS_MAX } from '../../member/lease/lease-forwarder.js'
import type { KeepAliveResult, LeaderCalls } from '../../member/ports.js'
import { fetchVersion } from '../../net/peer/calls/cluster-discovery.js'
import {
  getSilences,
  type LeaseCallOptions,
  postLeaseBatch,
  postLeaseKeepAlive,
  postLeaseTimeToLive,
  postPromote,
} from '../../net/peer/calls/leader-calls.js'
import { type DialOptions, PeerAgent } from '../../net/peer/http/dial.js'
import type { Log } from '../../ports/log.js'

/**
 * Maps an error to one of the codes that the caller handles. Any other error counts as a timeout.
 */
function codeAmong<Code extends ErrorCode>(
  error: unknown,
  known: readonly Code[],
): Code | 'TIMEOUT' {
  const { code } = DaemonError.from(error)
  return known.find((one) => one === code) ?? 'TIMEOUT'
}

const LEASE_CODES = ['LEASE_NOT_FOUND', 'NO_LEADER'] as const
const PROMOTE_CODES = [
  'MEMBER_NOT_FOUND',
  'MEMBER_NOT_LEARNER',
  'LEARNER_NOT_READY',
  'PERMISSION_DENIED',
  'NO_LEADER',
] as const

/** An idle connection for lease calls is closed after this long, ms. */
const LEASE_IDLE_MS = 60_000

/** A pool that can keep the connections of all concurrent lease calls open for reuse. */
export const createLeasePool = (options: DialOptions): PeerAgent =>
  new PeerAgent(options, {
    maxFreeSockets: BATCH_CALLS_MAX + SINGLE_CALLS_MAX,
    timeout: LEASE_IDLE_MS,
  })

/**
 * The member's HTTP calls to the peer ports of its leader and peers. `knownVersion` avoids a
 * version request to a member whose Raft streams have already reported it.
 */
export function createLeaderCalls(
  options: () => LeaseCallOptions,
  log: Log,
  knownVersion: (id: MemberId) => string | undefined,
): LeaderCalls {
  return {
    keepAlive(urls, id, done) {
      postLeaseKeepAlive(urls, leaseId(id), options()).then(
        (ttlSeconds) => done({ kind: 'renewed', ttlSeconds }),
        (error: unknown) => done({ kind: 'failed', code: codeAmong(error, LEASE_CODES) }),
      )
    },
    keepAliveBatch(urls, ids, done) {
      postLeaseBatch(urls, ids.map(leaseId), options()).then(
        (ttls) => done(ttls === 'unsupported' ? ttls : ids.map((id) => renewalOf(ttls.get(id)))),
        () => done(ids.map(() => ({ kind: 'failed', code: 'TIMEOUT' }))),
      )
    },
    timeToLive(urls, id, done) {
      postLeaseTimeToLive(urls, { ID: leaseId(id), keys: false }, options()).then(
        (response) =>
          done({
            kind: 'found',
            ttlSeconds: response.TTL,
            grantedTtlSeconds: response.grantedTTL,
          }),
        (error: unknown) => done({ kind: 'failed', code: codeAmong(error, LEASE_CODES) }),
      )
    },
    promote(urls, id, done, token) {
      postPromote(urls, id, { ...options(), token }).then(
        () => done({ kind: 'changed' }),
        (error: unknown) => done({ kind: 'failed', code: codeAmong(error, PROMOTE_CODES) }),
      )
    },
    versions(members, done) {
      const requests = members.map(async ({ id, peerUrls }) => {
        const known = knownVersion(id)
        if (known !== undefined) return known
        const remote = { 'remote-member-id': idToHex(id) }
        let last = ''
        const versions = await fetchVersion(peerUrls, options(), ({ address, error }) => {
          last = error
          log[levelOf(error)]('failed to reach the peer URL', { address, ...remote, error })
        })
        if (versions === undefined)
          log[levelOf(last)]('failed to get version', { ...remote, error: last })
        return versions?.etcdserver
      })
      void Promise.all(requests).then(done)
    },
    silences(members, done) {
      const requests = members.map(({ peerUrls }) => getSilences(peerUrls, options()))
      void Promise.all(requests).then(done)
    },
  }
}

function renewalOf(ttlSeconds: number | undefined): KeepAliveResult | undefined {
  if (ttlSeconds === undefined) return undefined
  if (ttlSeconds === 0) return { kind: 'failed', code: 'LEASE_NOT_FOUND' }
  return { kind: 'renewed', ttlSeconds }
}

/** A member responds with status 503 while it starts, which is no reason for a warning. */
function levelOf(error: string): 'info' | 'warn' {
  return error.endsWith('http status 503') ? 'info' : 'warn'
}
