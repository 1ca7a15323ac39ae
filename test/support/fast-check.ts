/**
 * fast-check as all tests import it, seeded with the test seed. `npm test` tries the first quarter of a property's examples;
 * with EXAMPLES=all, as in CI, it tries all. EXAMPLES=few limits mutation tests to a few.
 */
import fc, {
  type Parameters,
  type StringConstraints,
} from '../../node_modules/fast-check/lib/fast-check.js'
import { testSeed } from './test-seed.mjs'

fc.configureGlobal({ seed: testSeed() })

const SHARE = 1 / 4
/** A property with no more examples than this keeps all of them. */
const SHARED_MIN = 10
const FEW = 25
/** How many examples fast-check tries by default. */
const DEFAULT_RUNS = 100

function parametersOf<Example>(given: Parameters<Example> = {}): Parameters<Example> {
  const { numRuns = DEFAULT_RUNS } = given
  if (process.env.EXAMPLES === 'all') return given
  if (process.env.EXAMPLES === 'few') return { ...given, numRuns: Math.min(numRuns, FEW) }
  return { ...given, numRuns: Math.max(Math.min(numRuns, SHARED_MIN), Math.ceil(numRuns * SHARE)) }
}

const SURROGATES = 0x800
const AFTER_SURROGATES = 0xe000
/** Any Unicode character except surrogates. */
const character = fc.nat(0x10ffff - SURROGATES).map(
  (index) => String.fromCodePoint(index < 0xd800 ? index : index + SURROGATES),
  (text) => {
    const code = typeof text === 'string' ? (text.codePointAt(0) ?? -1) : -1
    if (code === -1 || text !== String.fromCodePoint(code)) throw new Error('no single character')
    return code < AFTER_SURROGATES ? code : code - SURROGATES
  },
)

/**
 * `fc.string`, but with `unit: 'binary'` it avoids fast-check's table of all characters, which
 * takes 1.6 s to build in each process.
 */
const string = (constraints: StringConstraints = {}): ReturnType<typeof fc.string> =>
  fc.string(constraints.unit === 'binary' ? { ...constraints, unit: character } : constraints)

export * from '../../node_modules/fast-check/lib/fast-check.js'

export const assert = ((property, parameters) =>
  fc.assert(property, parametersOf(parameters))) as typeof fc.assert

export default { ...fc, assert, string }
