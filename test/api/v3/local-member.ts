/**
 * A single-member cluster with an in-memory disk and storage engine, and its v3 API without
 * sockets.
 */

import type { Access } from '../../../src/api/v3/access.js'
import { accessByIdentity } from '../../../src/api/v3/auth/identity.js'
import { ClientVersionCounts } from '../../../src/api/v3/client-version-counts.js'
import { ResponseMemoryBudget } from '../../../src/api/v3/kv/response-memory-budget.js'
import { LeaderGuard } from '../../../src/api/v3/leader-guard.js'
import type { FullDiskGate } from '../../../src/api/v3/redirect/full-disk-gate.js'
import type { ServiceContext } from '../../../src/api/v3/service-context.js'
import { serviceMethods } from '../../../src/api/v3/services.js'
import { SimpleTokens } from '../../../src/api/v3/tokens/simple-tokens.js'
import type { TokenProvider } from '../../../src/api/v3/tokens/token-provider.js'
import { overwriteReleasedBuffers } from '../../../src/base/bytes/buffer-pool.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { composeMember } from '../../../src/member/compose/compose-member.js'
import type { Member } from '../../../src/member/member.js'
import type { MemberSettings } from '../../../src/member/member-settings.js'
import type { LeaderCalls } from '../../../src/member/ports.js'
import { type CalledMethod, MemoryChannel } from '../../../src/net/grpc/memory-channel.js'
import { LoginThrottle } from '../../../src/platform/passwords/login-throttle.js'
import type { PeerNetwork } from '../../../src/ports/peer-network.js'
import type { RpcMethod } from '../../../src/ports/rpc.js'
import { bootstrapCluster } from '../../../src/server/bootstrap/find-start.js'
import { SnapshotFiles } from '../../../src/store/snapshot/snapshot-files.js'
import type { Codec } from '../../../src/wire/codec.js'
import { MemoryDisk } from '../../store/wal/memory-disk.js'
import { createRandom } from '../../suites/crash/random.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import { testSeed } from '../../support/test-seed.mjs'
import { MemoryLog } from '../v2/memory-log.js'
import { QuickPasswords } from '../v2/quick-passwords.js'

/** Shared by all members of a process, so that no two of them issue the same token. */
const random = createRandom(testSeed())

overwriteReleasedBuffers()

const TICK_MS = 100
const ELECTION_TICKS = 10

const settings = {
  tickMs: TICK_MS,
  electionTicks: ELECTION_TICKS,
  electionTimeoutMs: TICK_MS * ELECTION_TICKS,
  snapshotCount: 100_000,
  catchUpEntries: 5000,
  requestBytesMax: 1_572_864,
  quotaBytes: Number.POSITIVE_INFINITY,
  strictReconfigCheck: true,
  backendBatchIntervalMs: 100,
  compactionBatchLimit: 1000,
  compactionSleepMs: 1,
  warningApplyMs: 100,
  leaseCheckpoints: false,
  leaseCheckpointsPersist: false,
  renewsAfterApply: false,
  hasPriorityRequests: false,
  downgradeCheckMs: 5000,
  replaceDeadAfterMs: 0,
  leaderPriority: 0,
  autoPromoteLearners: false,
  permanentLearners: [],
  learnersMax: 1,
  preVote: true,
  backendBatchChangesMax: 10_000,
  walFilesMax: 5,
  snapshotFilesMax: 5,
  progressIntervalMs: 600_000,
  fragmentBytes: 2_000_000,
}

/** The cluster has no other member. */
const network: PeerNetwork = {
  send: () => undefined,
  flush: () => undefined,
  sendSnapshot: (_message, body) => body.close(),
  addPeer: () => undefined,
  addRemote: () => undefined,
  updatePeer: () => undefined,
  removePeer: () => undefined,
  activeSinceMs: () => undefined,
  isOfEtcd: () => false,
  etcdVersionOf: () => undefined,
  v2SupportOf: () => 'present',
  ignoresBackendRequests: () => false,
  ignoresSortedExpiry: () => false,
  refusesConnections: () => false,
  roundTripMs: () => undefined,
  isOfThisProgram: () => false,
}
const leaderCalls: LeaderCalls = {
  keepAlive: (_urls, _id, done) => done({ kind: 'failed', code: 'TIMEOUT' }),
  keepAliveBatch: (_urls, _ids, done) => done('unsupported'),
  timeToLiveBatch: (_urls, _ids, done) => done('unsupported'),
  timeToLive: (_urls, _request, done) => done({ kind: 'failed', code: 'TIMEOUT' }),
  promote: (_urls, _id, done) => done({ kind: 'failed', code: 'TIMEOUT' }),
  versions: (members, done) => done(members.map(() => undefined)),
  silences: (members, done) => done(members.map(() => 'silent')),
}

export interface LocalMember {
  readonly member: Member
  readonly channel: MemoryChannel
  readonly log: MemoryLog
  readonly passwords: QuickPasswords
  /** The reasons for which the member stopped itself. */
  readonly endings: readonly string[]
  readonly context: ServiceContext
  /** What `channel` calls. */
  readonly methods: readonly RpcMethod[]
  /**
   * Advances the member's clock for elections, leases and timeouts. Real time has no effect on it.
   */
  readonly advance: (ms: number) => void
  readonly stop: () => Promise<void>
}

/** A method of the v3 API as a client names it. */
export const called = <Request, Response>(
  name: string,
  request: Codec<unknown, Request>,
  response: Codec<Response, never>,
): CalledMethod<Request, Response> => ({ path: `/etcdserverpb.${name}`, request, response })

/**
 * Trusts the `user` metadata as the caller's identity; other callers need a token or a certificate.
 */
function byName(member: Member, tokens: TokenProvider): Access {
  const access = accessByIdentity({ member, tokens, hasCertificateNames: true })
  return {
    ...access,
    authenticate: (call) => {
      const username = call.metadata('user')
      if (username === undefined) return access.authenticate(call)
      return { username, authRevision: member.auth.revision }
    },
  }
}

const TURNS_MAX = 200_000

/**
 * Runs the in-memory members until the condition holds, which takes only a few event-loop
 * iterations.
 */
export async function worksUntil(what: string, isSo: () => boolean): Promise<void> {
  for (let turn = 0; !isSo(); turn++) {
    if (turn === TURNS_MAX) throw new Error(`not within ${TURNS_MAX} turns: ${what}`)
    await new Promise((resolve) => setImmediate(resolve))
  }
}

export async function startLocalMember(
  more: Partial<MemberSettings> = {},
  responseBudget = new ResponseMemoryBudget(),
  fullDiskGate?: FullDiskGate,
): Promise<LocalMember> {
  const log = new MemoryLog()
  const disk = new MemoryDisk()
  disk.makeDirectory('member/snap')
  const snapshots = new SnapshotFiles({ disk, directory: 'member/snap', log })
  const urlsByName = new Map([['m0', ['http://m0:2380']]])
  const initial = Membership.fromInitialCluster({ urlsByName, token: 'local' })
  if (initial.kind === 'refused') throw new Error(initial.reason)
  const [own] = initial.membership.members()
  if (own === undefined) throw new Error('the cluster has a member')
  const walOptions = { disk, directory: 'member/wal', segmentBytes: 1 << 20, log }
  const start = await bootstrapCluster(
    { disk, walOptions, snapshots, log },
    initial.membership,
    own.id,
  )
  const passwords = new QuickPasswords()
  const tokens = new SimpleTokens({
    clock: { monotonicMs: () => nowMs },
    entropy: { below: random },
    ttlMs: 300_000,
    appliedIndex: () => member.appliedIndex,
  })
  const endings: string[] = []
  let nowMs = 0
  const timers: NodeJS.Timeout[] = []
  const every = (intervalMs: number, work: () => void): void => {
    timers.push(setInterval(work, intervalMs))
  }
  const { member } = await composeMember({
    start,
    settings: { ...settings, ...more },
    ports: {
      engines: new SimulatedEngines((task) => setImmediate(task)),
      snapshotFiles: snapshots,
      clock: { monotonicMs: () => nowMs, wallMs: () => nowMs },
      scheduler: {
        soon: (work) => {
          setImmediate(work)
        },
        next: (work) => {
          setImmediate(work)
        },
        later: (delayMs, work) => {
          const timer = setTimeout(work, delayMs)
          return () => clearTimeout(timer)
        },
      },
      entropy: { below: () => 0 },
      hashSeed: { low: 1, high: 2 },
      log,
      passwords,
      authObserver: tokens,
      leaderCalls,
      createNetwork: () => network,
      every,
      onEnd: (_reason, message) => endings.push(message),
    },
  })
  member.life.start()
  member.life.campaignWhenAlone()
  const context = {
    member,
    access: byName(member, tokens),
    passwords,
    tokens,
    logins: new LoginThrottle(50, () => performance.now()),
    clientRequests: new ClientVersionCounts(),
    requestBytesMax: settings.requestBytesMax,
    responseBudget,
    txnOpsMax: 128,
    fullDiskGate,
  }
  const errors: unknown[] = []
  const methods = serviceMethods(context, new LeaderGuard(member))
  const channel = new MemoryChannel({
    methods,
    onError: (error) => errors.push(error),
  })
  return {
    member,
    channel,
    log,
    passwords,
    endings,
    context,
    methods,
    advance: (ms) => {
      for (const until = nowMs + ms; nowMs < until; ) {
        nowMs += TICK_MS
        member.life.tick()
      }
    },
    stop: async () => {
      // A stopping member needs its clock to advance while it drains its requests.
      const passing = setInterval(() => {
        nowMs += TICK_MS
      }, 1)
      await new Promise<void>((resolve) => member.life.stop(resolve))
      clearInterval(passing)
      for (const timer of timers) clearInterval(timer)
      if (errors.length > 0) throw errors[0]
    },
  }
}
