/** Formats keys, headers and ids for the `simple` and `fields` output. */
import { textFromBytes } from '../../../base/bytes/byte-text.js'
import { idToHex } from '../../../base/ids.js'
import { goQuote } from '../../../cli/go-value.js'
import type { OutputBuffer } from '../../../cli/output-buffer.js'
import { fieldLine } from '../../../cli/printable.js'
import type { KeyValue } from '../../../wire/mvccpb.js'
import type { ResponseHeader } from '../../../wire/rpc.js'
import { writeHex, writeQuoted } from './byte-encodings.js'

export interface KeyValueForm {
  /** `--hex`. */
  readonly isHex: boolean
  /** `--print-value-only`. */
  readonly isValueOnly?: boolean
}

function writeLine(out: OutputBuffer, bytes: Uint8Array, isHex: boolean): void {
  if (isHex) writeHex(out, bytes)
  else out.bytes(bytes)
  out.text('\n')
}

/** A key and its value in the `simple` format. */
export function writeKeyValue(
  out: OutputBuffer,
  { key, value }: Pick<KeyValue, 'key' | 'value'>,
  { isHex, isValueOnly = false }: KeyValueForm,
): void {
  if (!isValueOnly) writeLine(out, key, isHex)
  writeLine(out, value, isHex)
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

/** Like `fieldLine`, for the name `prefix + name`. Bytes are quoted. */
export function writeField(
  out: OutputBuffer,
  prefix: string,
  name: string,
  value: Uint8Array | string | number | bigint,
): void {
  out.text('"')
  out.text(prefix)
  out.text(name)
  out.text('" : ')
  if (typeof value === 'object') writeQuoted(out, value)
  else out.text(String(value))
  out.text('\n')
}

/** A key-value pair in the `fields` format. `prefix` is `Prev` for a previous pair. */
export function writeKeyValueFields(
  out: OutputBuffer,
  kv: KeyValue,
  isHex: boolean,
  prefix = '',
): void {
  writeField(out, prefix, 'Key', kv.key)
  writeField(out, prefix, 'CreateRevision', kv.createRevision)
  writeField(out, prefix, 'ModRevision', kv.modRevision)
  writeField(out, prefix, 'Version', kv.version)
  writeField(out, prefix, 'Value', kv.value)
  writeField(out, prefix, 'Lease', isHex ? leaseText(kv.lease) : kv.lease)
}
