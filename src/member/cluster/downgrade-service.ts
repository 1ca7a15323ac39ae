import type { ErrorCode } from '../../base/errors.js'
import { ANONYMOUS } from '../../core/auth/authorize.js'
import {
  clusterVersionOf,
  formatVersion,
  parseVersion,
  takesV3Entries,
  type Version,
} from '../../core/membership/cluster-version.js'
import { checkDowngrade, isDowngraded, type OtherServer } from '../../core/membership/downgrade.js'
import type { CallOrigin } from '../../ports/rpc.js'
import { DowngradeInfoSetRequest } from '../../wire/raft-request.js'
import type { ProposalAdmission, ProposalDone } from '../admission/proposal-admission.js'
import type { CurrentState } from '../current-state.js'
import type { LinearizableReads } from '../linearizable-reads.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'
import type { RunState } from '../run-state.js'
import { fetchPeerVersions } from './peer-versions.js'

type Done = (failure: ErrorCode | undefined) => void

export interface DowngradeServiceOptions
  extends Pick<MemberOptions, 'clock' | 'id' | 'leaderCalls' | 'log' | 'network' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly admission: Pick<ProposalAdmission, 'propose'>
  readonly reads: Pick<LinearizableReads, 'linearize'>
}

/** Validates, enables and cancels cluster downgrades. `decideVersion` then lowers the version. */
export class DowngradeService {
  readonly #options: DowngradeServiceOptions
  /** When `tick` next has work, monotonic ms. */
  nextCheckMs = 0
  #isChecking = false

  constructor(options: DowngradeServiceOptions) {
    this.#options = options
  }

  /** Checks whether the cluster can be downgraded to this version now. */
  validate(target: string, done: Done): void {
    const version = parseTarget(target)
    if (version === undefined) {
      done('WRONG_DOWNGRADE_VERSION_FORMAT')
      return
    }
    const { network, reads } = this.#options
    reads.linearize((failure) => {
      const { membership } = this.#options.current.state
      const others = membership
        .members()
        .filter(({ id }) => id !== this.#options.id)
        .map(({ id }) => ({ version: undefined, isOfThisProgram: network.isOfThisProgram(id) }))
      done(failure ?? checkDowngrade(membership, version, others))
    })
  }

  enable(target: string, done: Done, origin?: CallOrigin): void {
    const end: Done = (failure) => {
      if (failure !== undefined) {
        this.#options.log.warn('reject downgrade request', { target, reason: failure })
      }
      done(failure)
    }
    this.validate(target, (failure) => {
      const version = parseTarget(target)
      if (failure !== undefined || version === undefined) end(failure)
      else this.#propose({ enabled: true, ver: formatVersion(version) }, end, origin)
    })
  }

  cancel(done: Done, origin?: CallOrigin): void {
    this.#options.reads.linearize((failure) => {
      if (failure !== undefined) done(failure)
      else if (!this.#options.current.state.membership.downgrade.isEnabled)
        done('NO_INFLIGHT_DOWNGRADE')
      else this.#propose({ enabled: false, ver: '' }, done, origin)
    })
  }

  /** This entry crashes etcd 3.4, so it is not proposed while a member may run that version. */
  #propose(
    info: { readonly enabled: boolean; readonly ver: string },
    done: Done,
    origin?: CallOrigin,
  ): void {
    const propose = (): void => {
      const encoded = DowngradeInfoSetRequest.encode(info)
      const ended: ProposalDone = (outcome) =>
        done(outcome.kind === 'failed' ? outcome.code : undefined)
      this.#options.admission.propose('downgradeInfoSet', encoded, ended, ANONYMOUS, origin)
    }
    if (takesV3Entries(this.#options.current.state.membership.version)) {
      propose()
      return
    }
    fetchPeerVersions(this.#options, (others) => {
      if (others.every(knowsDowngrades)) propose()
      else done('DOWNGRADE_UNKNOWN_TO_MEMBER')
    })
  }

  /** On the leader, cancels the downgrade once it is complete. */
  tick(nowMs = this.#options.clock.monotonicMs()): void {
    const { leadership, log, settings } = this.#options
    const { isStopped } = this.#options.runState
    const checkMs = settings.downgradeCheckMs
    if (checkMs === 0 || this.#isChecking || nowMs < this.nextCheckMs) return
    this.nextCheckMs = nowMs + checkMs
    const { membership } = this.#options.current.state
    if (!membership.downgrade.isEnabled || !leadership.isLeader || isStopped) return
    this.#isChecking = true
    fetchPeerVersions(this.#options, (others) => {
      this.#isChecking = false
      if (!isDowngraded(membership, others) || !others.every(knowsDowngrades)) return
      const version = membership.downgrade.targetVersion
      log.info('the cluster has been downgraded', { 'cluster-version': version })
      this.cancel((failure) => {
        if (failure !== undefined) log.warn('failed to cancel downgrade', { error: failure })
      })
    })
  }
}

const knowsDowngrades = ({ version }: OtherServer): boolean => takesV3Entries(version)

/** Accepts `3.4` or `3.4.2`; the patch version is ignored. */
function parseTarget(text: string): Version | undefined {
  const version = parseVersion(text) ?? parseVersion(`${text}.0`)
  return version === undefined ? undefined : clusterVersionOf(version)
}
