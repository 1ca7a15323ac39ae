import { threshold } from '../../../base/fault-injection/buggify.js'
import { clusterId, memberId, revision, term } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
import type { KeyValue } from '../../../wire/mvccpb.js'
import {
  type DeleteRangeRequest,
  RangeRequest,
  type RangeResponse,
  type ResponseHeader,
} from '../../../wire/rpc.js'
import type { RangeOutcome, RangeQuery, ReadAllowance } from '../range/range-query.js'
import { queryOf, shapeRange } from '../range/range-request.js'
import { positionAfter, type ReadPosition } from '../range/read-position.js'
import { asKeyValues } from '../stored-key-value.js'

/** What one request reads for its response at once, which takes a few milliseconds at most. */
const IMMEDIATE_BYTES_MAX = 256 * 1024
const IMMEDIATE_KEYS_MAX = 4000

const NO_IDS = { clusterId: clusterId(0n), memberId: memberId(0n), raftTerm: term(0) } as const
/** No object spread, which would cost a microsecond on every put. */
export const headerAt = (at: number): ResponseHeader => ({
  clusterId: NO_IDS.clusterId,
  memberId: NO_IDS.memberId,
  revision: revision(at),
  raftTerm: NO_IDS.raftTerm,
})

/** A read whose result is missing from a response. It cannot affect the request's outcome. */
export interface DeferredRead {
  readonly request: RangeRequest
  readonly position: ReadPosition
}

/**
 * The deferred reads of a response, by the message that lacks the result: a RangeResponse, or a
 * PutResponse or DeleteRangeResponse without its previous key-values.
 */
export type DeferredReads = ReadonlyMap<object, DeferredRead>

/** The state that a request's next operation sees. */
export interface ReadView {
  readonly position: ReadPosition
  rangeWithin(query: RangeQuery, allowance: ReadAllowance): RangeOutcome | undefined
}

/**
 * Performs the reads that only a response needs: ranges and previous key-values. Small results are
 * read at once. The rest is deferred, so the member that responds can read it in chunks, and the
 * other members never read it.
 */
export class ResponseReads {
  readonly #view: ReadView
  readonly #allowance: ReadAllowance
  #deferred: Map<object, DeferredRead> | undefined

  /** Without `readsAtOnce`, every read is deferred. */
  constructor(view: ReadView, readsAtOnce: boolean) {
    this.#view = view
    this.#allowance = {
      bytes: readsAtOnce ? threshold('txn/immediate-bytes', IMMEDIATE_BYTES_MAX) : 0,
      keys: threshold('txn/immediate-keys', IMMEDIATE_KEYS_MAX),
    }
  }

  /** Undefined if the response is complete. */
  get deferred(): DeferredReads | undefined {
    return this.#deferred
  }

  /** The response to a range whose revision has been checked. */
  range(request: RangeRequest): RangeResponse {
    const { position } = this.#view
    const header = headerAt(position.main)
    const outcome = this.#view.rangeWithin(queryOf(request), this.#allowance)
    if (outcome === undefined) {
      const response = { header, kvs: [], more: false, count: 0 }
      const at = request.revision > 0 ? positionAfter(request.revision) : position
      this.#defer(response, { request, position: at })
      return response
    }
    invariant(outcome.kind === 'range', 'the revision of a range has already been validated')
    const { kvs, more, count } = shapeRange(request, outcome)
    return { header, kvs, more, count }
  }

  /** Reads the key-values that `write` replaces, and returns the response that `write` builds. */
  withPrevious<Response extends object>(
    keys: Pick<DeleteRangeRequest, 'key'> & Partial<Pick<DeleteRangeRequest, 'rangeEnd'>>,
    write: (previous: readonly KeyValue[]) => Response,
  ): Response {
    const { position } = this.#view
    const request = RangeRequest.create({ key: keys.key, rangeEnd: keys.rangeEnd })
    const outcome = this.#view.rangeWithin(queryOf(request), this.#allowance)
    const response = write(outcome?.kind === 'range' ? asKeyValues(outcome.kvs) : [])
    if (outcome === undefined) this.#defer(response, { request, position })
    return response
  }

  #defer(response: object, read: DeferredRead): void {
    this.#deferred ??= new Map()
    this.#deferred.set(response, read)
  }
}
