/**
 * The door to slow hashing. Types only. Hashing a password takes a processor for a tenth of a
 * second, so it happens elsewhere and ends in a completion, called once, never from inside the call
 * that asked for it.
 */
import type { WaitingCaller } from '../base/caller-gone.js'

export type HashOutcome =
  | { readonly kind: 'hash'; readonly hash: string }
  /** Longer than the 72 bytes that bcrypt looks at. */
  | { readonly kind: 'too-long' }
  | PasswordFailure

export type CheckOutcome = { readonly kind: 'checked'; readonly isRight: boolean } | PasswordFailure

export type PasswordFailure =
  /** As many wait as may. */
  | { readonly kind: 'busy' }
  /** The hashing thread has exited, or the caller has left. */
  | { readonly kind: 'failed'; readonly reason: string }

export interface Passwords {
  /** Hashes a password with bcrypt and a new salt. May fail unhashed once `caller` has left. */
  hash(password: string, done: (outcome: HashOutcome) => void, caller?: WaitingCaller): void
  /** Whether `hash` is that of `password`; what is not a bcrypt hash is that of no password. */
  check(hash: string, password: string, done: (outcome: CheckOutcome) => void): void
}
