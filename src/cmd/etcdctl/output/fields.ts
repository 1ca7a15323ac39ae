/** Formats keys, headers and ids for the `simple` and `fields` output. */
import { textFromBytes } from '../../../base/bytes/byte-text.js'
import { idToHex } from '../../../base/ids.js'
import { goQuote } from '../../../cli/go-value.js'
import { fieldLine } from '../../../cli/printable.js'
import type { KeyValue } from '../../../wire/mvccpb.js'
import type { ResponseHeader } from '../../../wire/rpc.js'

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

/** A lease id, zero-padded to 16 characters. */
export function leaseText(id: bigint): string {
  const digits = (id < 0n ? -id : id).toString(16)
  return id < 0n ? `-${digits.padStart(15, '0')}` : digits.padStart(16, '0')
}

export const leaseLine = (name: string, id: bigint, isHex: boolean): string =>
  fieldLine(name, isHex ? leaseText(id) : id)

/** The revision is omitted if it is zero, as in responses that do not concern keys. */
export function headerFields(header: ResponseHeader | undefined, isHex: boolean): string {
  const { clusterId = 0n, memberId = 0n, revision = 0, raftTerm = 0 } = header ?? {}
  return (
    idLine('ClusterID', clusterId, isHex) +
    idLine('MemberID', memberId, isHex) +
    (revision > 0 ? fieldLine('Revision', revision) : '') +
    fieldLine('RaftTerm', raftTerm)
  )
}

/** `prefix` is `Prev` for a previous key-value pair. */
export const keyValueFields = (kv: KeyValue, isHex: boolean, prefix = ''): string =>
  quotedLine(`${prefix}Key`, kv.key) +
  fieldLine(`${prefix}CreateRevision`, kv.createRevision) +
  fieldLine(`${prefix}ModRevision`, kv.modRevision) +
  fieldLine(`${prefix}Version`, kv.version) +
  quotedLine(`${prefix}Value`, kv.value) +
  leaseLine(`${prefix}Lease`, kv.lease, isHex)
