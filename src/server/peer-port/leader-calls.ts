import { DaemonError, type ErrorCode } from '../../base/errors.js'
import { idToHex, leaseId, type MemberId } from '../../base/ids.js'
import { BATCH_CALLS_MAX, SINGLE_CALLS_MAX } from '../../member/lease/lease-forwarder.js'
import type { KeepAliveResult, LeaderCalls, TimeToLiveResult } from '../../member/ports.js'
import { fetchVersion } from '../../net/peer/calls/cluster-discovery.js'
import {
  type BatchEndpoint,
  getSilences,
  LEASE_BATCH_PATH,
  LeaseBatchResponse,
  type LeaseCallOptions,
  postLeaseBatch,
  postLeaseKeepAlive,
  postLeaseTimeToLive,
  postPromote,
  TTL_BATCH_PATH,
  TtlBatchResponse,
} from '../../net/peer/calls/leader-calls.js'
import { type DialOptions, PeerAgent } from '../../net/peer/http/dial.js'
import type { Log } from '../../ports/log.js'
import type { LeaseKeepAliveResponse, LeaseTimeToLiveResponse } from '../../wire/rpc.js'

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

const NOT_FOUND = { kind: 'failed', code: 'LEASE_NOT_FOUND' } as const
const TIMEOUT = { kind: 'failed', code: 'TIMEOUT' } as const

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
    maxFreeSockets: 2 * BATCH_CALLS_MAX + SINGLE_CALLS_MAX,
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
  const batchCall =
    <Lease extends { readonly ID: bigint }, Result>(
      endpoint: BatchEndpoint<Lease>,
      resultOf: (lease: Lease) => Result,
    ) =>
    (
      urls: readonly string[],
      ids: readonly bigint[],
      done: (outcomes: readonly (Result | typeof TIMEOUT | undefined)[] | 'unsupported') => void,
    ): void => {
      postLeaseBatch(urls, endpoint, ids.map(leaseId), options()).then(
        (leases) => {
          if (leases === 'unsupported') done(leases)
          else done(ids.map((id) => leases.get(id)).map((lease) => lease && resultOf(lease)))
        },
        () => done(ids.map(() => TIMEOUT)),
      )
    }
  return {
    keepAlive(urls, id, done) {
      postLeaseKeepAlive(urls, leaseId(id), options()).then(
        (ttlSeconds) => done({ kind: 'renewed', ttlSeconds }),
        (error: unknown) => done({ kind: 'failed', code: codeAmong(error, LEASE_CODES) }),
      )
    },
    keepAliveBatch: batchCall({ path: LEASE_BATCH_PATH, response: LeaseBatchResponse }, renewalOf),
    timeToLive(urls, id, done) {
      postLeaseTimeToLive(urls, { ID: leaseId(id), keys: false }, options()).then(
        (response) => done(foundOf(response)),
        (error: unknown) => done({ kind: 'failed', code: codeAmong(error, LEASE_CODES) }),
      )
    },
    timeToLiveBatch: batchCall({ path: TTL_BATCH_PATH, response: TtlBatchResponse }, (lease) =>
      lease.TTL < 0 ? NOT_FOUND : foundOf(lease),
    ),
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

function renewalOf({ TTL }: LeaseKeepAliveResponse): KeepAliveResult {
  return TTL === 0 ? NOT_FOUND : { kind: 'renewed', ttlSeconds: TTL }
}

function foundOf({ TTL, grantedTTL }: LeaseTimeToLiveResponse): TimeToLiveResult {
  return { kind: 'found', ttlSeconds: TTL, grantedTtlSeconds: grantedTTL }
}

/** A member responds with status 503 while it starts, which is no reason for a warning. */
function levelOf(error: string): 'info' | 'warn' {
  return error.endsWith('http status 503') ? 'info' : 'warn'
}
