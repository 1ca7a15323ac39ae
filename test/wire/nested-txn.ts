import { RequestOp, TxnRequest } from '../../src/wire/rpc.js'

/** A varint, least significant part first. */
function varint(value: number): number[] {
  const bytes: number[] = []
  let rest = value
  for (; rest > 0x7f; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128)
  return [...bytes, rest]
}

/**
 * An encoded TxnRequest with `depth` levels of one operation each; the innermost has `operation`.
 * It is built without recursion, so any depth works.
 */
export function nestedTxn(depth: number, operation: Parameters<typeof RequestOp.create>[0]) {
  const innermost = TxnRequest.encode({ success: [RequestOp.create(operation)] })
  const heads: number[][] = []
  let { length } = innermost
  for (let level = 1; level < depth; level++) {
    // TxnRequest.success is field 2, RequestOp.requestTxn field 4.
    for (const tag of [0x22, 0x12]) {
      const head = [tag, ...varint(length)]
      heads.push(head)
      length += head.length
    }
  }
  return Buffer.concat([Buffer.from(heads.reverse().flat()), innermost])
}
