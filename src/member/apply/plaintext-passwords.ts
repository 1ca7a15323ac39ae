import { base64FromBytes } from '../../base/bytes/base64.js'
import { bytesFromLatin1 } from '../../base/bytes/latin1.js'
import type { LogIndex } from '../../base/ids.js'
import { openEntry, type V3Request } from '../../wire/raft-envelope.js'
import type { Entry } from '../../wire/raftpb.js'
import type { MemberOptions } from '../member-options.js'

/** Delay before a failed hash is retried, ms. */
const RETRY_MS = 200
/** bcrypt uses only this many bytes of a password, in UTF-8. */
const PASSWORD_BYTES_MAX = 72
/**
 * Tag of field 100, the header. Entries about users start with it; the frequent entry types do not.
 */
const HEADER_TAG = [0xa2, 0x06] as const

type PasswordRequest = Extract<V3Request, { operation: 'authUserAdd' | 'authUserChangePassword' }>

const isPasswordRequest = (opened: { readonly kind: string }): opened is PasswordRequest =>
  'operation' in opened &&
  (opened.operation === 'authUserAdd' || opened.operation === 'authUserChangePassword')

type Ports = Pick<MemberOptions, 'log' | 'passwords' | 'scheduler'>

/**
 * etcd 3.4 puts plaintext passwords into the Raft log, and each member hashes them itself. Hashing
 * takes about 100 ms on another thread. Such an entry, and every entry after it, waits for the
 * hash.
 */
export class PlaintextPasswords {
  readonly #ports: Ports
  /** The entry that is waiting, and its hash in the encoding that later etcd versions use. */
  #waiting: { readonly index: LogIndex; hashedPassword?: string } | undefined

  constructor(ports: Ports) {
    this.#ports = ports
  }

  /** Whether the entry can be applied now; if not, `resume` is called once it can. */
  isReady({ data, index }: Entry, resume: () => void): boolean {
    if (data[0] !== HEADER_TAG[0] || data[1] !== HEADER_TAG[1]) return true
    if (this.#waiting?.index === index) return this.#waiting.hashedPassword !== undefined
    const opened = openEntry(data)
    if (!isPasswordRequest(opened)) return true
    const { password, hashedPassword } = opened.request
    if (password === '' || hashedPassword !== '') return true
    this.#waiting = { index }
    this.#hash(index, truncateForBcrypt(password), resume)
    return false
  }

  /** The request with the hash in place of the password, as later etcd versions propose it. */
  hashed(opened: V3Request, index: LogIndex): V3Request {
    const hashedPassword = this.#waiting?.hashedPassword
    if (hashedPassword === undefined || this.#waiting?.index !== index) return opened
    this.#waiting = undefined
    const request = { ...opened.request, password: '', hashedPassword }
    return { ...opened, request } as V3Request
  }

  #hash(index: LogIndex, password: string, resume: () => void): void {
    const { log, passwords, scheduler } = this.#ports
    passwords.hash(password, (outcome) => {
      // A snapshot may have superseded the entry in the meantime.
      if (this.#waiting?.index !== index) return
      if (outcome.kind === 'hash') {
        this.#waiting.hashedPassword = base64FromBytes(bytesFromLatin1(outcome.hash))
        resume()
        return
      }
      log.warn('failed to hash the password of a user, retrying', { reason: outcome.kind })
      scheduler.later(RETRY_MS, () => this.#hash(index, password, resume))
    })
  }
}

/** Truncates a password to whole characters within bcrypt's limit; etcd 3.4 accepts longer ones. */
function truncateForBcrypt(password: string): string {
  const encoder = new TextEncoder()
  let counted = password.slice(0, PASSWORD_BYTES_MAX)
  while (encoder.encode(counted).length > PASSWORD_BYTES_MAX) counted = counted.slice(0, -1)
  return counted
}
