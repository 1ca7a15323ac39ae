import { bytesFromLatin1, latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import { requestTimeoutMs } from '../../../../src/member/member-settings.js'
import { PutRequest } from '../../../../src/wire/rpc.js'
import type { Commit } from '../checkers/checker.js'
import type { SimulatedNode } from '../node.js'
import type { Prng } from '../world/prng.js'
import type { World } from '../world/world.js'

/** Outside the range that the other clients read, so these writes need no place in the history. */
const KEY = bytesFromLatin1('cancelled')
const VALUE = /cancel-(\d+);/
/** Sizes that belong to different flows of the fair queue. */
const VALUE_BYTES = [0, 0, 200, 800]
const CONNECTIONS_PER_ROUND_MAX = 4
/** Mean time after which a write is cancelled, microseconds. */
const CANCEL_US = [5, 500, 20_000]
/** Covers the drift and the creep of a member's clock, microseconds. */
const CLOCK_MARGIN_US = 100_000

/** A cancelled write and the next write of its connection, by the numbers in their values. */
interface WritePair {
  readonly cancelled: number
  readonly next: number
  readonly place: number
  /** The member's term when the cancelled write arrived. */
  readonly term: number
  /** The order is guaranteed until these times, in that term and in any term. */
  readonly timeoutUs: number
  readonly electionTimeoutUs: number
}

export interface CancellingClientOptions {
  readonly world: World
  readonly nodes: readonly SimulatedNode[]
  /** Mean interval between two rounds. */
  readonly meanMs: number
}

/**
 * In each round, a few connections to one member send a put, cancel it, and send another. The
 * cancelled put may be applied, but not after the next one.
 */
export class CancellingClient {
  readonly #options: CancellingClientOptions
  readonly #prng: Prng
  readonly #pairs: WritePair[] = []
  #writeCount = 0
  #cancelRound: (() => void) | undefined
  /** It waits for no response. */
  readonly isIdle = true

  constructor(options: CancellingClientOptions) {
    this.#options = options
    this.#prng = options.world.prng.fork('cancelling-client')
  }

  start(): void {
    const { meanMs, nodes, world } = this.#options
    this.#cancelRound = world.queue.after(this.#prng.skewed(meanMs * 1000), () => {
      const node = this.#prng.pick(nodes)
      for (let left = this.#prng.between(1, CONNECTIONS_PER_ROUND_MAX); left > 0; left--)
        node.run(node.incarnation, () => this.#writeTwice(node))
      this.start()
    })
  }

  stop(): void {
    this.#cancelRound?.()
  }

  resume(): void {
    this.start()
  }

  /** Describes a cancelled write that was committed after the next write; undefined = none was. */
  check(committed: readonly (Commit | undefined)[]): string | undefined {
    const commits = new Map<number, Commit>()
    for (const commit of committed) {
      const match = commit && VALUE.exec(latin1FromBytes(commit.entry.data))
      if (commit && match) commits.set(Number(match[1]), commit)
    }
    for (const pair of this.#pairs) {
      const cancelled = commits.get(pair.cancelled)?.entry
      const next = commits.get(pair.next)
      if (cancelled === undefined || next === undefined) continue
      this.#options.world.mark('cancelled-write-applied')
      const untilUs = next.entry.term === pair.term ? pair.timeoutUs : pair.electionTimeoutUs
      if (cancelled.index > next.entry.index && next.atUs < untilUs - CLOCK_MARGIN_US)
        return `a write that was cancelled at member ${pair.place} is entry ${cancelled.index}, after the next write of its connection, entry ${next.entry.index}`
    }
    return undefined
  }

  #writeTwice(node: SimulatedNode): void {
    const { member } = node
    if (member === undefined || !member.isServing || member.isLearner) return
    const { nowUs } = this.#options.world
    const pair: WritePair = {
      cancelled: ++this.#writeCount,
      next: ++this.#writeCount,
      place: node.place,
      term: member.term,
      timeoutUs: nowUs + requestTimeoutMs(member.settings) * 1000,
      electionTimeoutUs: nowUs + member.settings.electionTimeoutMs * 1000,
    }
    const remoteAddress = `connection-${pair.cancelled}`
    const listeners: (() => void)[] = []
    const onCancel = (listener: () => void): void => {
      listeners.push(listener)
    }
    const call = { remoteAddress, isCancelled: false, onCancel }
    let hasResponse = false
    const onResponse = (): void => {
      hasResponse = true
    }
    member.propose('put', this.#put(pair.cancelled), onResponse, undefined, call)
    node.defer(this.#prng.skewed(this.#prng.pick(CANCEL_US)), () => {
      if (hasResponse || !member.isServing) return
      call.isCancelled = true
      for (const listener of listeners) listener()
      this.#pairs.push(pair)
      member.propose('put', this.#put(pair.next), () => undefined, undefined, { remoteAddress })
    })
  }

  #put(number: number): Uint8Array {
    const value = `cancel-${number};`.padEnd(this.#prng.pick(VALUE_BYTES), '.')
    return PutRequest.encode({ key: KEY, value: bytesFromLatin1(value) })
  }
}
