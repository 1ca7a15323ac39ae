/** Changes of a folder, all of them in its files at once: a switch at each place chooses one while the tests run. */
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Instrumenter } from '@stryker-mutator/instrumenter'

/** An invariant always holds, so no test can notice one that is weaker: what stands in its call is left as it is. */
const CHECKS = ['invariant', 'exhaustive']
const invariants = {
  shouldIgnore(path) {
    const called = path.isCallExpression() && path.node.callee.type === 'Identifier'
    return called && CHECKS.includes(path.node.callee.name) ? 'always holds' : undefined
  },
}

const silent = { debug() {}, info() {}, isDebugEnabled: () => false, warn: console.warn }

/** Writes the files of `src/FOLDER` with all changes below `sandbox`, and returns the changes. */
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

/** Draws `count` changes over the whole folder: the same ones each time, as long as the sources are the same. */
export function draw(changes, count, seed) {
  const place = (change) =>
    createHash('sha1')
      .update(`${seed} ${describe(change)}`)
      .digest('hex')
  return changes
    .map((change) => ({ change, place: place(change) }))
    .sort((a, b) => (a.place < b.place ? -1 : 1))
    .slice(0, count)
    .map(({ change }) => change)
}

/** Where a change is, and what it writes there. */
export function describe({ fileName, location, mutatorName, replacement }) {
  const change = replacement.replace(/\s+/g, ' ').slice(0, 120)
  return `${fileName}:${location.start.line + 1}:${location.start.column + 1} ${mutatorName}: ${change}`
}
