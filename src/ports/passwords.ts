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
  /** The queue is full. */
  | { readonly kind: 'busy' }
  /** The hashing thread has exited, or the caller has left. */
  | { readonly kind: 'failed'; readonly reason: string }

export interface Passwords {
  /** Hashes a password with bcrypt and a new salt. May fail unhashed once `caller` has left. */
  hash(password: string, done: (outcome: HashOutcome) => void, caller?: WaitingCaller): void
  /** Whether `password` matches `hash`. No password matches an invalid bcrypt hash. */
  check(hash: string, password: string, done: (outcome: CheckOutcome) => void): void
}
