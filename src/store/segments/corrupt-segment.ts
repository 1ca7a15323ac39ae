import { keyText } from '../../base/format/key-text.js'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'

/** The advice for a cluster in which no member can be replaced. */
const ONLY_MEMBER_HINT =
  'if it is the only member, see "Corrupt data files" in the manual before you restore a backup'

/** A segment file does not hold what was written. The message says where, and how to recover. */
export class CorruptSegment extends Error {
  override readonly name: string = 'CorruptSegment'
  readonly path: string
  readonly offset: number
  readonly reason: string
  /** The message without advice. */
  readonly problem: string

  constructor(path: string, offset: number, reason: string) {
    const problem = `store: ${path} at offset ${offset}: ${reason}`
    super(`${problem}; ${REPLACE_MEMBER_HINT}; ${ONLY_MEMBER_HINT}`)
    this.problem = problem
    this.path = path
    this.offset = offset
    this.reason = reason
  }
}

/** The disk failed to read a part of a segment file. */
export class UnreadableSegment extends CorruptSegment {
  override readonly name = 'UnreadableSegment'
}

/** A longer key is truncated in an error message. */
const KEY_LENGTH_MAX = 512

/** Names a row's key at the end of a reason, if the key is known. */
export const keySuffix = (key: Uint8Array | undefined): string =>
  key === undefined ? '' : ` (key ${keyText(key, KEY_LENGTH_MAX)})`
