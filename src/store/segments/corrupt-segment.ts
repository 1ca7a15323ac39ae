import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'

/** The advice for a cluster in which no member can be replaced. */
export const ONLY_MEMBER_HINT =
  'if it is the only member, see "Corrupt data files" in the manual before you restore a backup'

/** A segment file does not hold what was written. The message says where, and how to recover. */
export class CorruptSegment extends Error {
  override readonly name = 'CorruptSegment'

  constructor(path: string, offset: number, reason: string) {
    const hint = `${REPLACE_MEMBER_HINT}; ${ONLY_MEMBER_HINT}`
    super(`store: ${path} at offset ${offset}: ${reason}; ${hint}`)
  }
}
