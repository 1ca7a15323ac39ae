import { swarm } from '../options.js'
import { KNOWN_BUGS } from './catalogue.js'
import { runWithBug } from './find-bug.js'

/** Each bug must be detected within this many seeds, starting from the first. */
export const SEEDS_MAX = 500

/** The result of a search. */
export interface Search {
  readonly bug: string
  /** Undefined if no seed within the budget exposed the bug. */
  readonly seed: number | undefined
  readonly checker: string | undefined
  readonly message: string | undefined
}

/** Searches for every bug whose name contains `part`, from seed 1, and reports each. `isGeneral`: with the options that the seeds draw. */
export async function searchKnownBugs(
  part: string,
  tell: (search: Search) => void,
  isGeneral = false,
): Promise<readonly Search[]> {
  const searches: Search[] = []
  for (const bug of KNOWN_BUGS) {
    if (!bug.name.includes(part)) continue
    let search: Search = {
      bug: bug.name,
      seed: undefined,
      checker: undefined,
      message: undefined,
    }
    for (let seed = 1; seed <= SEEDS_MAX; seed++) {
      const { violation } = await runWithBug(
        isGeneral ? { ...bug, shape: () => swarm(seed) } : bug,
        seed,
      )
      if (violation === undefined) continue
      // A machine-specific stack trace may follow the first line.
      const [message] = violation.message.split('\n')
      search = { bug: bug.name, seed, checker: violation.checker, message }
      break
    }
    searches.push(search)
    tell(search)
  }
  return searches
}
