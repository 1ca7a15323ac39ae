import type { ErrorCode } from '../base/errors.js'
import { NOBODY } from '../core/auth/authorise.js'
import {
  clusterVersionOf,
  formatVersion,
  parseVersion,
  takesV3Entries,
  type Version,
} from '../core/membership/cluster-version.js'
import { isDowngraded, type OtherServer, refusalToDowngrade } from '../core/membership/downgrade.js'
import type { CallerPlace } from '../ports/rpc.js'
import { DowngradeInfoSetRequest } from '../wire/raft-request.js'
import { askOthers } from './ask-others.js'
import type { ProposalDone } from './intake.js'
import type { MemberAssembly } from './member-assembly.js'

/** Between two looks whether a downgrade is complete, ms (`--downgrade-check-time`). */
const DOWNGRADE_CHECK_MS = 5000

type Done = (failure: ErrorCode | undefined) => void

/** Starts and ends downgrades of the cluster. Where its version then goes: decide-version.ts. */
export class DowngradeService {
  readonly #member: MemberAssembly
  /** When `tick` has something to look at, monotonic ms. */
  nextCheckMs = 0
  #isChecking = false

  constructor(member: MemberAssembly) {
    this.#member = member
  }

  /** Whether the cluster can be taken to this version now. */
  validate(target: string, done: Done): void {
    const version = parseTarget(target)
    if (version === undefined) {
      done('WRONG_DOWNGRADE_VERSION_FORMAT')
      return
    }
    const { network, reads } = this.#member
    reads.linearize((failure) => {
      const { membership } = this.#member.state
      const others = membership
        .members()
        .filter(({ id }) => id !== this.#member.id)
        .map(({ id }) => ({ version: undefined, isOfThisProgram: network.isOfThisProgram(id) }))
      done(failure ?? refusalToDowngrade(membership, version, others))
    })
  }

  enable(target: string, done: Done, place?: CallerPlace): void {
    const end: Done = (failure) => {
      if (failure !== undefined) {
        this.#member.log.warn('reject downgrade request', { target, reason: failure })
      }
      done(failure)
    }
    this.validate(target, (failure) => {
      const version = parseTarget(target)
      if (failure !== undefined || version === undefined) end(failure)
      else this.#propose({ enabled: true, ver: formatVersion(version) }, end, place)
    })
  }

  cancel(done: Done, place?: CallerPlace): void {
    this.#member.reads.linearize((failure) => {
      if (failure !== undefined) done(failure)
      else if (!this.#member.state.membership.downgrade.isEnabled) done('NO_INFLIGHT_DOWNGRADE')
      else this.#propose({ enabled: false, ver: '' }, done, place)
    })
  }

  /** Members of etcd 3.4 end at such an entry, so none is proposed while one may be there. */
  #propose(
    info: { readonly enabled: boolean; readonly ver: string },
    done: Done,
    place?: CallerPlace,
  ): void {
    const propose = (): void => {
      const encoded = DowngradeInfoSetRequest.encode(info)
      const ended: ProposalDone = (outcome) =>
        done(outcome.kind === 'failed' ? outcome.code : undefined)
      this.#member.intake.propose('downgradeInfoSet', encoded, ended, NOBODY, place)
    }
    if (takesV3Entries(this.#member.state.membership.version)) {
      propose()
      return
    }
    askOthers(this.#member, (others) => {
      if (others.every(knowsDowngrades)) propose()
      else done('DOWNGRADE_UNKNOWN_TO_MEMBER')
    })
  }

  /** The leader ends a downgrade that has come to its end. */
  tick(nowMs = this.#member.clock.monotonicMs()): void {
    const { isStopped, leadership, log, settings } = this.#member
    const checkMs = settings.downgradeCheckMs ?? DOWNGRADE_CHECK_MS
    if (checkMs === 0 || this.#isChecking || nowMs < this.nextCheckMs) return
    this.nextCheckMs = nowMs + checkMs
    const { membership } = this.#member.state
    if (!membership.downgrade.isEnabled || !leadership.isLeader || isStopped) return
    this.#isChecking = true
    askOthers(this.#member, (others) => {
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

/** `3.4` or `3.4.2`: only major and minor count. */
function parseTarget(text: string): Version | undefined {
  const version = parseVersion(text) ?? parseVersion(`${text}.0`)
  return version === undefined ? undefined : clusterVersionOf(version)
}
