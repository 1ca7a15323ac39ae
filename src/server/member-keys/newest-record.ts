import { rmSync } from 'node:fs'
import { failureText } from '../../base/failure-text.js'
import { AUTH_ENABLED_PATH } from '../../base/v2/paths.js'
import { encodeKeyRecord, type KeyRecord, NO_KEYS } from '../../core/membership/key-record.js'
import type { Member } from '../../member/member.js'
import { writeFileAtomically } from '../../platform/fs/atomic-write.js'
import type { Log } from '../../ports/log.js'
import { readRecordFile, recordPath } from './record-file.js'

export type RecordSource = Pick<Member, 'appliedIndex' | 'auth' | 'membership' | 'state'>

/** Equal for two records that admit the same callers. */
const contentOf = (record: KeyRecord): string =>
  record.isAuthEnabled ? encodeKeyRecord({ ...record, index: 0 }) : ''

/**
 * The newest key record that a member knows. That is its applied state, except while it replays its
 * WAL, is being repaired, or lags: `member/peer-keys` or the record of a peer is newer then.
 */
export class NewestRecord {
  readonly #path: string
  readonly #log: Log
  #member: RecordSource | undefined
  /** The saved record, or a later one from a peer. */
  #copy = NO_KEYS
  #savedContent = ''

  constructor(dataDir: string, log: Log) {
    this.#path = recordPath(dataDir)
    this.#log = log
  }

  get current(): KeyRecord {
    const member = this.#member
    if (member === undefined || member.appliedIndex < this.#copy.index) return this.#copy
    const isAuthEnabled =
      member.auth.isEnabled || member.state.v2.peek(AUTH_ENABLED_PATH)?.trim() === 'true'
    if (!isAuthEnabled) return { ...NO_KEYS, index: member.appliedIndex }
    return { index: member.appliedIndex, isAuthEnabled, members: member.membership.members() }
  }

  /**
   * Reads the saved record. One that is ahead of the Raft log is left over from other data, and is
   * deleted. Throws if the file cannot be read.
   */
  load(lastIndex: number): void {
    const saved = readRecordFile(this.#path) ?? NO_KEYS
    this.#copy = saved.index <= lastIndex ? saved : NO_KEYS
    if (this.#copy !== saved) rmSync(this.#path)
    this.#savedContent = contentOf(this.#copy)
  }

  follow(member: RecordSource): void {
    this.#member = member
  }

  /** Uses the record of an authenticated peer until this member has applied as much. */
  adopt(record: KeyRecord): void {
    if (record.index > this.current.index) this.#copy = record
  }

  /** Saves the applied record if its content has changed, and returns whether it has. */
  maybeSave(): boolean {
    const record = this.current
    if (record === this.#copy) return false
    const content = contentOf(record)
    if (content === this.#savedContent) return false
    this.#savedContent = content
    try {
      writeFileAtomically(this.#path, `${encodeKeyRecord(record)}\n`)
    } catch (error) {
      // The WAL has the record too. Only the replay at the next start would lack it.
      const fields = { path: this.#path, error: failureText(error) }
      this.#log.warn('failed to save the keys of the members', fields)
    }
    return true
  }
}
