/** How etcdctl writes keys, headers and ids. */
import { textFromBytes } from '../../../base/byte-text.js'
import { idToHex } from '../../../base/ids.js'
import type { KeyValue } from '../../../wire/mvccpb.js'
import type { ResponseHeader } from '../../../wire/rpc.js'
import { fieldLine } from '../../command-line/printable.js'
import { goQuote } from '../../config/go-value.js'

/** `\x66\x6f\x6f`. */
const hexText = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('')

export interface KeyValueForm {
  /** `--hex`. */
  readonly isHex: boolean
  /** `--print-value-only`. */
  readonly isValueOnly?: boolean
}

export function keyValueText(
  { key, value }: Pick<KeyValue, 'key' | 'value'>,
  { isHex, isValueOnly = false }: KeyValueForm,
): string {
  const text = isHex ? hexText : textFromBytes
  return isValueOnly ? `${text(value)}\n` : `${text(key)}\n${text(value)}\n`
}

export const quotedLine = (name: string, value: string | Uint8Array): string =>
  fieldLine(name, goQuote(typeof value === 'string' ? value : textFromBytes(value)))

/** The id of a member or a cluster. */
export const idLine = (name: string, id: bigint, isHex: boolean): string =>
  fieldLine(name, isHex ? idToHex(id) : id)

/** The id of a lease with all its digits. */
export function leaseText(id: bigint): string {
  const digits = (id < 0n ? -id : id).toString(16)
  return id < 0n ? `-${digits.padStart(15, '0')}` : digits.padStart(16, '0')
}

export const leaseLine = (name: string, id: bigint, isHex: boolean): string =>
  fieldLine(name, isHex ? leaseText(id) : id)

/** Answers that are not about keys have no revision. */
export function headerFields(header: ResponseHeader | undefined, isHex: boolean): string {
  const { clusterId = 0n, memberId = 0n, revision = 0, raftTerm = 0 } = header ?? {}
  return (
    idLine('ClusterID', clusterId, isHex) +
    idLine('MemberID', memberId, isHex) +
    (revision > 0 ? fieldLine('Revision', revision) : '') +
    fieldLine('RaftTerm', raftTerm)
  )
}

/** `prefix`: `Prev` for what was there before. */
export const keyValueFields = (kv: KeyValue, isHex: boolean, prefix = ''): string =>
  quotedLine(`${prefix}Key`, kv.key) +
  fieldLine(`${prefix}CreateRevision`, kv.createRevision) +
  fieldLine(`${prefix}ModRevision`, kv.modRevision) +
  fieldLine(`${prefix}Version`, kv.version) +
  quotedLine(`${prefix}Value`, kv.value) +
  leaseLine(`${prefix}Lease`, kv.lease, isHex)
