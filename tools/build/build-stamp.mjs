/** Records which sources `dist/` was compiled from, so that tests can tell whether it is up to date. */
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

const root = resolve(import.meta.dirname, '../..')
const src = join(root, 'src')
const stamp = join(root, 'dist/built-from.txt')
/** The compiler rewrites this file whenever it emits anything. */
const buildInfo = join(root, 'dist/types.tsbuildinfo')

const stampOf = (sourcesHash) => `${sourcesHash} ${statSync(buildInfo).mtimeMs}\n`

export function hashSources() {
  const hash = createHash('sha1')
  const files = readdirSync(src, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /\.(ts|json)$/.test(name),
  )
  for (const name of files.sort()) hash.update(name).update(readFileSync(join(src, name)))
  return hash.digest('hex')
}

/** Called before a build, so that a failed build leaves no stamp. */
export function removeStamp() {
  rmSync(stamp, { force: true })
}

/** `sourcesHash` is the result of `hashSources()` from before the compiler started. */
export function writeStamp(sourcesHash) {
  writeFileSync(stamp, stampOf(sourcesHash))
}

export function isBuildCurrent() {
  if (!existsSync(stamp) || !existsSync(buildInfo)) return false
  return readFileSync(stamp, 'utf8') === stampOf(hashSources())
}
