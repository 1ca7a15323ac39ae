import { revision } from '../base/ids.js'
import { exhaustive } from '../base/invariant.js'
import type { Encodable } from '../wire/codec.js'
import {
  Compare,
  PutRequest,
  RangeRequest,
  RequestOp,
  type ResponseOp,
  type TxnRequest,
} from '../wire/rpc.js'
import { checkOptions } from './arguments/options.js'
import { toBounds } from './arguments/selectors.js'
import {
  invalid,
  isRecord,
  toArray,
  toBytes,
  toChoice,
  toFlag,
  toInteger,
  toLeaseId,
} from './arguments/values.js'
import { type Entry, entryOf } from './entry.js'
import type { Keys, Text } from './keys.js'
import type { Lease } from './lease/lease.js'
import type { Namespace } from './namespace.js'

/** A condition on a key. `is` is the comparison operator, `=` by default. */
export type Condition = Readonly<{ key: Text }> &
  (
    | Readonly<{ exists: boolean }>
    | (Readonly<{ is?: keyof typeof RESULTS }> &
        (
          | Readonly<{ value: Text }>
          | Readonly<{ version: number }>
          | Readonly<{ createRevision: number }>
          | Readonly<{ modRevision: number }>
          | Readonly<{ lease: bigint | Lease }>
        ))
  )

export type Operation =
  | Readonly<{ put: Text; value: Text; lease?: bigint | Lease }>
  | Readonly<{ get: Keys }>
  | Readonly<{ delete: Keys /** Whether to return the deleted entries. */; previous?: boolean }>

export interface Transaction {
  /** All conditions must hold. Default: none. */
  readonly if?: readonly Condition[]
  readonly do?: readonly Operation[]
  readonly else?: readonly Operation[]
}

export interface TransactionResult {
  /** Whether the conditions held, so that `do` ran instead of `else`. */
  readonly succeeded: boolean
  readonly revision: number
  /** One result for each operation that ran. */
  readonly results: readonly OperationResult[]
}

export interface OperationResult {
  /** The entries that a `get` found, or that a `delete` with `previous` deleted. */
  readonly entries: readonly Entry[]
  /** The number of keys found or deleted. */
  readonly count: number
}

const RESULTS = { '=': 'EQUAL', '!=': 'NOT_EQUAL', '<': 'LESS', '>': 'GREATER' } as const

const OPERATORS = ['=', '!=', '<', '>'] as const
const TARGETS = ['exists', 'value', 'version', 'createRevision', 'modRevision', 'lease'] as const
const VERBS = ['put', 'get', 'delete'] as const
const PARTS = ['if', 'do', 'else']

type Fields = Readonly<Record<string, unknown>>

/** The one of `names` that `fields` has. Of several, all but one would be dropped. */
function onlyOneOf<Name extends string>(
  names: readonly Name[],
  fields: Fields,
  what: string,
): Name {
  const present = names.filter((name) => name in fields)
  const defined = present.filter((name) => fields[name] !== undefined)
  const [name, other] = defined.length > 0 ? defined : present
  if (name !== undefined && other === undefined) return name
  const found = name === undefined ? 'none' : `both ${name} and ${other}`
  throw new TypeError(`${what} must have exactly one of ${names.join(', ')}, but it has ${found}`)
}

function compareOf(namespace: Namespace, condition: unknown): Compare {
  const what = 'txn(): a condition'
  if (!isRecord(condition))
    throw invalid(what, "an object, such as { key: 'a', value: '1' }", condition)
  const target = onlyOneOf(TARGETS, condition, what)
  checkOptions(what, condition, ['key', 'is', ...TARGETS])
  const key = namespace.key(toBytes(condition.key, `${what}: key`))
  const is = toChoice(
    condition.is === '==' || condition.is === '===' ? '=' : condition.is,
    `${what}: is`,
    OPERATORS,
  )
  const common = { key, result: RESULTS[is] }
  const given = condition[target]
  const label = `${what}: ${target}`
  // Undefined is 0, so that `modRevision: entry?.modRevision` also covers a missing key.
  const number = (): number => toInteger(given ?? 0, label)
  switch (target) {
    case 'exists': {
      if (is !== '=') throw new TypeError(`${what} with exists has no operator. Remove "is".`)
      const result = toFlag(given, label) ? 'GREATER' : 'EQUAL'
      return Compare.create({ key, result, target: 'VERSION', version: 0 })
    }
    case 'value':
      return Compare.create({ ...common, target: 'VALUE', value: toBytes(given, label) })
    case 'version':
      return Compare.create({ ...common, target: 'VERSION', version: number() })
    case 'lease':
      return Compare.create({ ...common, target: 'LEASE', lease: toLeaseId(given, label) })
    case 'createRevision':
      return Compare.create({ ...common, target: 'CREATE', createRevision: revision(number()) })
    case 'modRevision':
      return Compare.create({ ...common, target: 'MOD', modRevision: revision(number()) })
    default:
      return exhaustive(target)
  }
}

function requestOf(namespace: Namespace, operation: unknown): RequestOp {
  if (!isRecord(operation))
    throw invalid('txn(): an operation', "an object, such as { put: 'a', value: '1' }", operation)
  const verb = onlyOneOf(VERBS, operation, 'txn(): an operation')
  const what = `txn(): a ${verb}`
  if (verb === 'put') {
    checkOptions(what, operation, ['put', 'value', 'lease'])
    const requestPut = PutRequest.create({
      key: namespace.key(toBytes(operation.put, `${what}: the key`)),
      value: toBytes(operation.value, `${what}: value`),
      lease: toLeaseId(operation.lease, `${what}: lease`),
    })
    return RequestOp.create({ requestPut })
  }
  const bounds = toBounds(operation[verb], what, namespace)
  checkOptions(what, operation, verb === 'get' ? ['get'] : ['delete', 'previous'])
  if (verb === 'get') return RequestOp.create({ requestRange: RangeRequest.create(bounds) })
  // Previous values are opt-in, because a user with write permission may lack read permission.
  const prevKv = toFlag(operation.previous, `${what}: previous`)
  return RequestOp.create({ requestDeleteRange: { ...bounds, prevKv } })
}

/** Throws a TypeError if any part of the transaction is malformed or would be dropped. */
export function transactionRequest(
  namespace: Namespace,
  transaction: Transaction,
): Encodable<typeof TxnRequest> {
  const form = '{ if: [conditions], do: [operations], else: [operations] }'
  const given: unknown = transaction
  if (!isRecord(given)) throw invalid('txn(): the transaction', form, given)
  for (const [name, value] of Object.entries(given)) {
    if (!PARTS.includes(name) && typeof value === 'object' && value !== null)
      throw new TypeError(`txn(): a transaction has no part "${name}". Use txn(${form}, options).`)
  }
  checkOptions('txn(): the transaction', given, PARTS)
  const operations = (part: 'do' | 'else'): RequestOp[] =>
    toArray(given[part], `txn(): ${part}`).map((one) => requestOf(namespace, one))
  return {
    compare: toArray(given.if, 'txn(): if').map((one) => compareOf(namespace, one)),
    success: operations('do'),
    failure: operations('else'),
  }
}

/** The result of one operation, with keys relative to the namespace. */
export function operationResult(response: ResponseOp, namespace: Namespace): OperationResult {
  const { responseRange: range, responseDeleteRange: deleted } = response
  const found = range?.kvs ?? deleted?.prevKvs ?? []
  return {
    entries: found.map((kv) => entryOf(kv, namespace)),
    count: range?.count ?? deleted?.deleted ?? 0,
  }
}
