import type { ErrorCode } from '../../../src/base/errors.js'
import type { RangeRequest } from '../../../src/wire/rpc.js'

/** A client request. Writes carry their log entry's bytes, so that they can be found in the log. */
export type ClientRequest =
  | {
      readonly kind: 'write'
      readonly operation:
        | 'put'
        | 'deleteRange'
        | 'txn'
        | 'compaction'
        | 'leaseGrant'
        | 'leaseRevoke'
      readonly encoded: Uint8Array
    }
  | { readonly kind: 'read'; readonly request: RangeRequest }
  | { readonly kind: 'renew'; readonly lease: bigint }

export type ClientOutcome =
  /** `response` is in the canonical form of `describe-response.ts`. */
  | { readonly kind: 'answered'; readonly revision: number; readonly response: string }
  | { readonly kind: 'failed'; readonly code: ErrorCode }
  /** No response: the request may have taken effect, may do so later, or never. */
  | { readonly kind: 'unknown' }

export interface Operation {
  readonly client: number
  readonly place: number
  readonly request: ClientRequest
  readonly calledUs: number
  /** Infinity if no response has arrived. */
  returnedUs: number
  outcome: ClientOutcome
}

/** One request of a client of the v2 API. */
export interface V2Operation {
  readonly client: number
  readonly place: number
  /** Stored in the log with the request, so that its entry can be found. */
  readonly mark: number
  readonly path: string
  readonly method: string
  readonly value: string
  /** Served from the member's local state. */
  readonly isLocal: boolean
  /** The key gets a TTL. */
  readonly expires: boolean
  readonly calledUs: number
  returnedUs: number
  /** `response` is in the form that `V2Model` uses. */
  outcome: ClientOutcome
}

/** Everything that clients did, in the order of their calls. */
export class History {
  readonly operations: Operation[] = []
  readonly v2: V2Operation[] = []
  /** Called for each request, and for each response when its client receives it. */
  onCalled: (operation: Operation) => void = () => undefined
  onAnswered: (operation: Operation) => void = () => undefined

  begin(client: number, place: number, request: ClientRequest, nowUs: number): Operation {
    const operation: Operation = {
      client,
      place,
      request,
      calledUs: nowUs,
      returnedUs: Number.POSITIVE_INFINITY,
      outcome: { kind: 'unknown' },
    }
    this.operations.push(operation)
    this.onCalled(operation)
    return operation
  }

  end(operation: Operation, outcome: ClientOutcome, nowUs: number): void {
    operation.outcome = outcome
    if (outcome.kind === 'unknown') return
    operation.returnedUs = nowUs
    this.onAnswered(operation)
  }
}
