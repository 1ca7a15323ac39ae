import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { errors } from '../../../../src/base/errors.js'
import { revision } from '../../../../src/base/ids.js'
import { READ_AHEAD_MS_MAX } from '../../../../src/member/compose/engine-lifecycle.js'
import type { Member } from '../../../../src/member/member.js'
import { STATUS } from '../../../../src/net/grpc/status.js'
import * as rpc from '../../../../src/wire/rpc.js'
import { compareRange } from '../checkers/range-response.js'
import type { Model } from '../linearizability/model.js'
import type { SimulatedNode } from '../node.js'
import type { ListOptions } from '../options.js'
import { WORK_FROM, WORK_TO } from '../report/describe-store.js'
import type { Prng } from '../world/prng.js'
import type { World } from '../world/world.js'
import { servicesOf } from './services.js'
import { type CallResult, SlowCall } from './slow-call.js'

/** Calls in flight. */
const CALLS_MAX = 8
const CANCEL_PER_MILLE = 150
/** Revisions that a read goes back at most. */
const PAST_REVISIONS = 30

type Method = 'Range' | 'RangeStream' | 'Txn'

interface List {
  readonly node: SimulatedNode
  readonly method: Method
  /** Two for a transaction, otherwise one. */
  readonly ranges: readonly rpc.RangeRequest[]
  /** The newest revision that any member had applied when the call began. */
  readonly applied: number
  readonly startedUs: number
}

export interface ListContext {
  readonly world: World
  readonly nodes: readonly SimulatedNode[]
  readonly model: Model
  readonly options: ListOptions
}

/**
 * Reads ranges through the production Range, RangeStream and Txn methods, slowly enough that
 * writes, compactions and snapshot installations fall between the chunks of one response.
 */
export class ListClient {
  readonly #context: ListContext
  readonly #prng: Prng
  #callCount = 0
  #isStopped = false

  constructor(context: ListContext) {
    this.#context = context
    this.#prng = context.world.prng.fork('lists')
  }

  start(): void {
    const { nodes, options, world } = this.#context
    world.queue.after(this.#prng.skewed(options.thinkMeanMs * 1000), () => {
      if (this.#isStopped) return
      const node = this.#prng.pick(nodes)
      const { member } = node
      if (member !== undefined && node.isUp && !node.isPaused && this.#callCount < CALLS_MAX)
        this.#call(node, member)
      this.start()
    })
  }

  /** Begins no further calls, and reads the open ones without pauses. */
  stop(): void {
    this.#isStopped = true
  }

  /** What is still open; undefined once every call has ended and released its memory. */
  findLeak(): string | undefined {
    if (this.#callCount > 0) return `${this.#callCount} range reads never end`
    const { nodes, options } = this.#context
    const holder = nodes.find(
      (node) =>
        node.member &&
        (node.member.store.openReadCount > 0 ||
          !servicesOf(node, node.member, options.responseBytesMax).budget.isIdle),
    )
    return holder && `member ${holder.place} holds memory for a response that has ended`
  }

  #call(node: SimulatedNode, member: Member): void {
    const { nodes, options, world } = this.#context
    const prng = this.#prng
    const method = prng.pick<Method>(['Range', 'Range', 'RangeStream', 'RangeStream', 'Txn'])
    const serializable = prng.perMille(500)
    const ranges = Array.from({ length: method === 'Txn' ? 2 : 1 }, () =>
      this.#drawRange(method, member.currentRevision, serializable),
    )
    const applied = Math.max(...nodes.map((each) => each.member?.currentRevision ?? 0))
    const { methods } = servicesOf(node, member, options.responseBytesMax)
    const served = methods.get(`/etcdserverpb.KV/${method}`)
    if (served === undefined) throw new Error(`the KV service has ${method}`)
    this.#callCount++
    const offDeath = node.onDeath(() => this.#callCount--)
    const startedUs = world.nowUs
    const call = new SlowCall({
      node,
      method: served,
      remoteAddress: `lister-${prng.below(2)}`,
      stallUs: () =>
        this.#isStopped || prng.perMille(300) ? 0 : prng.skewed(options.stallMeanMs * 1000),
      done: (result) => {
        offDeath()
        this.#callCount--
        const problem = this.#judge({ node, method, ranges, applied, startedUs }, result)
        if (problem !== undefined)
          world.fail('range', `${method} at member ${node.place} ${problem}`)
      },
    })
    const success = ranges.map((requestRange) => rpc.RequestOp.create({ requestRange }))
    const encoded =
      method === 'Txn'
        ? rpc.TxnRequest.encode({ success })
        : rpc.RangeRequest.encode(ranges[0] ?? {})
    node.run(node.incarnation, () => call.start(encoded))
    if (node.isUp && prng.perMille(CANCEL_PER_MILLE))
      node.defer(prng.skewed(prng.pick([20, 1000, options.stallMeanMs * 1000])), () =>
        call.cancel(),
      )
  }

  #drawRange(method: Method, current: number, serializable: boolean): rpc.RangeRequest {
    const prng = this.#prng
    const past = (): number => Math.max(1, current - prng.below(PAST_REVISIONS))
    const isStream = method === 'RangeStream'
    const isByValue = prng.perMille(200)
    return rpc.RangeRequest.create({
      key: bytesFromLatin1(prng.perMille(800) ? WORK_FROM : `k0${prng.below(5)}`),
      rangeEnd: bytesFromLatin1(WORK_TO),
      serializable,
      revision: revision(prng.perMille(300) ? past() : 0),
      limit: prng.perMille(400) ? prng.between(1, 9) : 0,
      keysOnly: !isByValue && prng.perMille(200),
      countOnly: prng.perMille(50),
      sortTarget: isByValue ? 'VALUE' : 'KEY',
      sortOrder: !isStream && prng.perMille(150) ? 'DESCEND' : 'NONE',
      minModRevision: revision(!isStream && prng.perMille(100) ? past() : 0),
    })
  }

  #judge(list: List, { messages, failure, isChunked }: CallResult): string | undefined {
    const { model, options, world } = this.#context
    const { node, method, ranges, applied } = list
    world.trace.event(node.place, method, messages.length, failure?.status ?? 0)
    if (failure !== undefined) {
      const isCompacted = failure.message === errors.COMPACTED.message
      const isStopped = failure.message === errors.STOPPED.message
      if (isChunked && isCompacted) world.mark('chunked-read-compacted')
      if (isChunked && isStopped) world.mark('chunked-read-stopped')
      const fitsMemory = method === 'Range' && options.responseBytesMax === 0
      const mayBeLate = world.nowUs - list.startedUs >= READ_AHEAD_MS_MAX * 1000
      if (fitsMemory && isChunked && (isCompacted || (isStopped && !mayBeLate)))
        return `had begun and fits into memory, but failed: ${failure.message}`
      if (isCompacted && model.compacted < 1) return 'failed with COMPACTED before any compaction'
      return failure.status === STATUS.INTERNAL ? `failed: ${failure.message}` : undefined
    }
    if (isChunked) world.mark(`chunked-${method}`)
    const { header, responses } = decode(method, messages)
    const current = header?.revision ?? 0
    if (ranges[0]?.serializable === false && current < applied)
      return `responded at revision ${current}, but ${applied} was applied before the call`
    for (const [at, request] of ranges.entries()) {
      const response = responses[at]
      const problem = response ? compareRange(model, request, response, current) : 'lacks a range'
      if (problem !== undefined) return problem
    }
    return undefined
  }
}

function decode(
  method: Method,
  messages: readonly Uint8Array[],
): {
  readonly header: rpc.ResponseHeader | undefined
  readonly responses: readonly (rpc.RangeResponse | undefined)[]
} {
  const [only = new Uint8Array(0)] = messages
  if (method === 'Txn') {
    const { header, responses } = rpc.TxnResponse.decode(only)
    return { header, responses: responses.map(({ responseRange }) => responseRange) }
  }
  const parts =
    method === 'Range'
      ? [rpc.RangeResponse.decode(only)]
      : messages.map((message) => rpc.RangeStreamResponse.decode(message).rangeResponse)
  const last = parts.at(-1)
  const kvs = parts.flatMap((part) => part?.kvs ?? [])
  return { header: last?.header, responses: [last && { ...last, kvs }] }
}
