import {
  type ByteString,
  fromBase64,
  toText,
  truncateUtf8,
} from '../../../src/base/bytes/byte-string.js'
import { visibleText } from '../../../src/base/format/visible-text.js'
import type { KeyValue } from '../../member/messages.js'
import { idName } from '../hex-ids.js'
import { readKubernetes } from '../kubernetes/kubernetes-object.js'

/** A preview shows at most this much of a value. */
export const PREVIEW_BYTES = 120

/** What a list shows about a key, apart from its name. */
export interface KeySummary {
  /** The start of the value on one line, or a description of it. */
  readonly preview: string
  readonly valueBytes: number
  /** The lease id in hex; undefined = the key has no lease. */
  readonly lease: string | undefined
}

/** The start of a value on one line, or a description of it. */
export function valuePreview(value: ByteString): string {
  if (value === '') return '(empty)'
  const object = readKubernetes(value)
  if (object !== undefined) return visibleText(`${object.kind} ${object.name}`)
  const text = toText(truncateUtf8(value, PREVIEW_BYTES))?.replace(/\s+/g, ' ')
  if (text === undefined || /\p{Cc}/u.test(text)) return '(binary)'
  return `${visibleText(text)}${value.length > PREVIEW_BYTES ? '…' : ''}`
}

export function summaryOf(entry: KeyValue): KeySummary {
  const value = fromBase64(entry.value)
  const lease = entry.lease === undefined ? undefined : idName(entry.lease)
  return { preview: valuePreview(value), valueBytes: value.length, lease }
}
