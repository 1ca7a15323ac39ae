/**
 * Instruments a directory with all of its mutants at once. A switch activates one of them while the
 * tests run.
 */
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Instrumenter } from '@stryker-mutator/instrumenter'

/**
 * An invariant always holds, so no test can detect a weakened one. The arguments of these calls are
 * not mutated.
 */
const CHECKS = ['invariant', 'exhaustive']
const invariants = {
  shouldIgnore(path) {
    const called = path.isCallExpression() && path.node.callee.type === 'Identifier'
    return called && CHECKS.includes(path.node.callee.name) ? 'always holds' : undefined
  },
}

const silent = { debug() {}, info() {}, isDebugEnabled: () => false, warn: console.warn }

/** Writes the instrumented files of `src/FOLDER` below `sandbox`, and returns the mutants. */
export async function writeChanged(folder, sandbox) {
  const names = readdirSync(`src/${folder}`, { recursive: true })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `src/${folder}/${name}`)
    .sort()
  const { files, mutants } = await new Instrumenter(silent).instrument(
    names.map((name) => ({ name, mutate: true, content: readFileSync(name, 'utf8') })),
    { plugins: null, excludedMutations: [], ignorers: [invariants] },
  )
  rmSync(sandbox, { recursive: true, force: true })
  for (const { name, content } of files) {
    const to = join(sandbox, name)
    mkdirSync(dirname(to), { recursive: true })
    writeFileSync(to, content)
  }
  return mutants.filter(({ status }) => status !== 'Ignored')
}

/** Samples `count` mutants. The sample is the same for the same seed and sources. */
export function draw(changes, count, seed) {
  const rank = (change) =>
    createHash('sha1')
      .update(`${seed} ${describe(change)}`)
      .digest('hex')
  return changes
    .map((change) => ({ change, rank: rank(change) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .slice(0, count)
    .map(({ change }) => change)
}

/** The location of a mutant and its replacement text. */
export function describe({ fileName, location, mutatorName, replacement }) {
  const change = replacement.replace(/\s+/g, ' ').slice(0, 120)
  return `${fileName}:${location.start.line + 1}:${location.start.column + 1} ${mutatorName}: ${change}`
}
