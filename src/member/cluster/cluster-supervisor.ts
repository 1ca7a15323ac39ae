import { CLUSTER_VERSION_PATH } from '../../base/v2/paths.js'
import {
  formatVersion,
  shortVersion,
  takesV3Entries,
} from '../../core/membership/cluster-version.js'
import type { OtherServer } from '../../core/membership/downgrade.js'
import { ClusterVersionSetRequest } from '../../wire/raft-request.js'
import { V2Request } from '../../wire/v2-request.js'
import type { ProposalAdmission } from '../admission/proposal-admission.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'
import type { RunState } from '../run-state.js'
import { decideVersion } from './decide-version.js'
import { fetchPeerVersions } from './peer-versions.js'

/** Interval at which the leader checks the cluster version, ms. */
const VERSION_CHECK_MS = 4000
/** Interval at which the leader expires v2 keys, ms. */
const V2_SYNC_MS = 500

export interface ClusterSupervisorOptions
  extends Pick<MemberOptions, 'clock' | 'id' | 'leaderCalls' | 'log' | 'network'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly admission: Pick<ProposalAdmission, 'propose' | 'proposeV2'>
}

/**
 * The leader's periodic tasks other than leases: updating the cluster version and expiring v2 keys.
 */
export class ClusterSupervisor {
  readonly #options: ClusterSupervisorOptions
  /** True from the request for the members' versions until the resulting proposal has completed. */
  #isDeciding = false
  #nextVersionCheckMs = 0
  #nextV2SyncMs = 0

  constructor(options: ClusterSupervisorOptions) {
    this.#options = options
  }

  /** Checks the cluster version now instead of at the next interval. */
  decideNow(): void {
    this.#nextVersionCheckMs = 0
    this.tick()
  }

  tick(nowMs = this.#options.clock.monotonicMs()): void {
    if (!this.#options.leadership.isLeader || this.#options.runState.isStopped) return
    if (nowMs >= this.#nextVersionCheckMs) this.#superviseVersion(nowMs)
    if (nowMs >= this.#nextV2SyncMs) this.#superviseV2Expiry(nowMs)
  }

  #superviseVersion(nowMs: number): void {
    if (this.#isDeciding) return
    this.#nextVersionCheckMs = nowMs + VERSION_CHECK_MS
    this.#isDeciding = true
    fetchPeerVersions(this.#options, (others) => {
      this.#proposeVersion(others, () => {
        this.#isDeciding = false
      })
    })
  }

  #proposeVersion(others: readonly OtherServer[], done: () => void): void {
    const { admission, leadership, log } = this.#options
    const { state } = this.#options.current
    const { isStopped } = this.#options.runState
    const before = state.membership.version
    const isLeading = leadership.isLeader && !isStopped
    const version = isLeading ? decideVersion(state.membership, others) : undefined
    if (version === undefined) {
      done()
      return
    }
    const form = takesV3Entries(version) ? 'v3' : 'v2'
    const to = shortVersion(version)
    if (before === undefined) {
      const fields = { 'cluster-version': to }
      log.info(`setting up initial cluster version using ${form} API`, fields)
    } else {
      const fields = { from: shortVersion(before), to }
      log.info(`updating cluster version using ${form} API`, fields)
    }
    const ver = formatVersion(version)
    if (form === 'v3') {
      admission.propose('clusterVersionSet', ClusterVersionSetRequest.encode({ ver }), done)
      return
    }
    const request = V2Request.create({ Method: 'PUT', Path: CLUSTER_VERSION_PATH, Val: ver })
    admission.proposeV2(request, done)
  }

  /** Proposes a SYNC entry with the current time, so that all members expire the same keys. */
  #superviseV2Expiry(nowMs: number): void {
    const { clock, admission, network } = this.#options
    const { state } = this.#options.current
    if (!state.v2.hasTtlKeys) return
    this.#nextV2SyncMs = nowMs + V2_SYNC_MS
    const Time = BigInt(Math.floor(clock.wallMs())) * 1_000_000n
    const Sorted = !state.membership.memberIds().some((id) => network.ignoresSortedExpiry(id))
    admission.proposeV2(V2Request.create({ Method: 'SYNC', Time, Sorted }), () => undefined)
  }
}
