/** The real admission of one member, with a model of the cluster after it. Time is virtual. */

import type { RequestId } from '../../../src/base/ids.js'
import { logIndex, memberId, requestId, revision } from '../../../src/base/ids.js'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { ANONYMOUS } from '../../../src/core/auth/authorize.js'
import {
  ProposalAdmission,
  type ProposalAdmissionOptions,
} from '../../../src/member/admission/proposal-admission.js'
import { PendingProposals } from '../../../src/member/raft/pending-proposals.js'
import { optionsWith } from '../options-with.js'

/** The model is a thousand times smaller than reality: its bytes stand for kilobytes. */
export const SIZES = { quantumBytes: 64, windowBytesMin: 1024, windowBytesMax: 32_768 }
const TICK_MS = 100
const APPLIED = { kind: 'applied', response: {}, revision: revision(2) } as const

/** Where a proposal spends its time between its submission and its application. */
export interface Path {
  /** The rate of the bottleneck, which is a FIFO queue. */
  bytesPerMs: number
  /** Network latency, in total. */
  delayMs: number
  /** If set, the bottleneck writes everything that has gathered at once, at this extra cost. */
  syncMs?: number
  isLosing?: boolean
}

/** The results of the writes of one client. */
export class Tally {
  bytes = 0
  readonly latenciesMs: number[] = []
  readonly failures: string[] = []
  isStopped = false

  get worstMs(): number {
    return this.latenciesMs.reduce((worst, ms) => Math.max(worst, ms), 0)
  }
}

export class ModelledCluster {
  nowMs = 0
  readonly path: Path
  readonly budget: MemoryBudget
  readonly admission: ProposalAdmission
  readonly #proposals: PendingProposals
  readonly #timers = new Map<number, (() => void)[]>()
  /** Proposals that wait for the bottleneck. */
  readonly #gathered: { readonly id: RequestId; readonly bytes: number }[] = []
  #busyUntilMs = 0
  #lastId = 0n
  readonly #ids = new WeakMap<Uint8Array, RequestId>()

  constructor(path: Path, budgetBytes?: number) {
    this.path = path
    this.budget = new MemoryBudget(budgetBytes)
    this.#proposals = new PendingProposals((proposal) => this.admission.onEnded(proposal))
    const id = memberId(1n)
    const options = optionsWith<ProposalAdmissionOptions>({
      id,
      settings: { electionTimeoutMs: 1000, requestBytesMax: 2000, admission: SIZES },
      memoryBudget: this.budget,
      node: {
        basicStatus: () => ({ softState: { role: 'leader' } }),
        committed: logIndex(0),
        propose: (datas: readonly Uint8Array[]) => this.#accept(datas),
      },
      clock: { monotonicMs: () => this.nowMs },
      requestIds: { next: () => requestId(++this.#lastId) },
      leadership: { leaderId: id, isLeader: true, electedMs: 0 },
      network: { activeSinceMs: () => 0 },
      proposals: this.#proposals,
      loop: { appliedIndex: logIndex(0), noteInput: () => undefined, poke: () => undefined },
      current: { state: { membership: { votingMembers: () => [{ id }] } } },
    })
    this.admission = new ProposalAdmission(options)
  }

  /** One write. Without a connection, it is the member's own. `onEnded` runs after it has ended. */
  write(connection: string | undefined, bytes: number, tally = new Tally(), onEnded = () => {}) {
    const startedMs = this.nowMs
    const origin = connection === undefined ? undefined : { remoteAddress: connection }
    this.admission.propose(
      'put',
      new Uint8Array(bytes),
      (outcome) => {
        if (outcome.kind === 'failed') tally.failures.push(outcome.code)
        else {
          tally.bytes += bytes
          tally.latenciesMs.push(this.nowMs - startedMs)
        }
        onEnded()
      },
      ANONYMOUS,
      origin,
    )
    const proposal = this.#proposals.get(requestId(this.#lastId))
    if (proposal !== undefined) this.#ids.set(proposal.data, proposal.id)
    return tally
  }

  /** Starts `count` writes at once. */
  burst(connection: string, count: number, bytes: number): Tally {
    const tally = new Tally()
    for (let at = 0; at < count; at++) this.write(connection, bytes, tally)
    return tally
  }

  /** A client with `concurrency` workers, each of which writes again `pauseMs` after a response. */
  client(connection: string | undefined, concurrency: number, bytes: number, pauseMs = 1): Tally {
    const tally = new Tally()
    const next = (): void => {
      if (!tally.isStopped) this.write(connection, bytes, tally, () => this.#later(pauseMs, next))
    }
    for (let at = 0; at < concurrency; at++) next()
    return tally
  }

  /** Advances the time in steps of 1 ms. Returns the fraction of it that the bottleneck worked. */
  run(ms: number): number {
    let busyMs = 0
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs; ) {
      this.admission.submit()
      this.#serve()
      busyMs += Math.min(1, Math.max(0, this.#busyUntilMs - this.nowMs))
      this.nowMs++
      for (const work of this.#timers.get(this.nowMs) ?? []) work()
      this.#timers.delete(this.nowMs)
      if (this.nowMs % TICK_MS === 0) this.admission.expire(this.nowMs)
    }
    return busyMs / ms
  }

  /** Blocks the bottleneck, as a slow fsync does. */
  stall(ms: number): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.nowMs) + ms
  }

  #accept(datas: readonly Uint8Array[]): 'ok' {
    for (const data of this.path.isLosing ? [] : datas) {
      const id = this.#ids.get(data)
      if (id !== undefined) this.#gathered.push({ id, bytes: data.length })
    }
    return 'ok'
  }

  #serve(): void {
    const { bytesPerMs, delayMs, syncMs } = this.path
    while (this.#gathered.length > 0 && this.#busyUntilMs < this.nowMs + 1) {
      const group = this.#gathered.splice(0, syncMs === undefined ? 1 : this.#gathered.length)
      const bytes = group.reduce((sum, one) => sum + one.bytes, 0)
      const startMs = Math.max(this.#busyUntilMs, this.nowMs)
      this.#busyUntilMs = startMs + (syncMs ?? 0) + bytes / bytesPerMs
      this.#later(this.#busyUntilMs + delayMs - this.nowMs, () => {
        for (const { id } of group) this.#proposals.settle(id, APPLIED)
      })
    }
  }

  #later(delayMs: number, work: () => void): void {
    const atMs = this.nowMs + Math.ceil(delayMs)
    const due = this.#timers.get(atMs)
    if (due === undefined) this.#timers.set(atMs, [work])
    else due.push(work)
  }
}
