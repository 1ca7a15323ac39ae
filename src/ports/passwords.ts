/**
 * Interface to password hashing. Types only. A hash takes about 100 ms of CPU time, so it runs on
 * another thread and completes through a callback, which is called once and never synchronously.
 */
import type { WaitingCaller } from '../base/caller-gone.js'

export type HashOutcome =
  | { readonly kind: 'hash'; readonly hash: string }
  /** The password exceeds bcrypt's limit of 72 bytes. */
  | { readonly kind: 'too-long' }
  | PasswordFailure

export type CheckOutcome = { readonly kind: 'checked'; readonly isRight: boolean } | PasswordFailure

export type PasswordFailure =
  /** The memory budget has no capacity for another waiting request. */
  | { readonly kind: 'busy' }
  /** The caller left before the work began. */
  | { readonly kind: 'cancelled' }
  /** The hashing thread has exited. */
  | { readonly kind: 'failed'; readonly reason: string }

/** The client of a hash or a check, which may fail undone once that client has left. */
export interface PasswordCaller extends WaitingCaller {
  /** `host:port` of the client, for fair queuing. */
  readonly remoteAddress?: string | undefined
  /** What the request holds while it waits, bytes. Default: the length of the password. */
  readonly requestBytes?: number
}

export interface Passwords {
  /** Hashes a password with bcrypt and a new salt. */
  hash(password: string, done: (outcome: HashOutcome) => void, caller?: PasswordCaller): void
  /** Whether `password` matches `hash`. No password matches an invalid bcrypt hash. */
  check(
    hash: string,
    password: string,
    done: (outcome: CheckOutcome) => void,
    caller?: PasswordCaller,
  ): void
}
