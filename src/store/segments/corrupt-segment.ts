import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'

const RESTORE_HINT = 'if it is the only member, restore a backup'

/** A segment file does not hold what was written. The message says where, and how to recover. */
export class CorruptSegment extends Error {
  override readonly name = 'CorruptSegment'

  constructor(path: string, offset: number, reason: string) {
    super(`store: ${path} at offset ${offset}: ${reason}; ${REPLACE_MEMBER_HINT}; ${RESTORE_HINT}`)
  }
}
