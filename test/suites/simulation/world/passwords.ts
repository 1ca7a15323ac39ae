import type { CheckOutcome, HashOutcome, Passwords } from '../../../../src/ports/passwords.js'

/** The duration of bcrypt, in virtual time. */
const HASH_MS = 70

/** Mock hashes that take time and contain their password. No two members produce the same hash. */
export class SimulatedPasswords implements Passwords {
  readonly #later: (delayMs: number, work: () => void) => void
  readonly #salt: string

  constructor(salt: string, later: (delayMs: number, work: () => void) => void) {
    this.#salt = salt
    this.#later = later
  }

  hash(password: string, done: (outcome: HashOutcome) => void): void {
    this.#later(HASH_MS, () => done({ kind: 'hash', hash: `$${this.#salt}$${password}` }))
  }

  check(hash: string, password: string, done: (outcome: CheckOutcome) => void): void {
    const isRight = hash.endsWith(`$${password}`)
    this.#later(HASH_MS, () => done({ kind: 'checked', isRight }))
  }
}
