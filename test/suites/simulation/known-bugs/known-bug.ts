import type { NodeAdapter } from '../node.js'
import type { SimulationOptions } from '../options.js'
import type { Prng } from '../world/prng.js'

/** A plausible bug in a member, injected from outside. */
export interface KnownBug {
  readonly name: string
  /** One of these checkers must detect it. */
  readonly foundBy: readonly string[]
  /** Adjusts the options so that the bug can have an effect. */
  readonly shape?: (options: SimulationOptions) => SimulationOptions
  /** Intercepts calls between a member and its components. Created for each run. */
  readonly create?: (prng: Prng) => NodeAdapter
  /** Patches a class for the duration of a run. Returns a function that undoes the patch. */
  readonly install?: (prng: Prng) => () => void
}
