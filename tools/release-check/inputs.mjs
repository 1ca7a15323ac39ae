/** Identifies what the result of a suite depends on, so that the result counts only until one of those inputs changes. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { posix } from 'node:path'
import { minifySync, transformSync } from 'rolldown/utils'
import { VERSION_PLACES } from '../release/version-places.mjs'

/** Tests, pages and their tools. Any other file counts as shipped, so a new directory cannot be overlooked. */
const NOT_SHIPPED =
  /^(test|docs|bench|\.ci|\.github|tools\/(check|ci|generate|release|release-check))\/|^(vitest\.config|biome\.json)|\.md$/
const SCRIPT = /(?<!\.d)\.[cm]?[jt]s$/
/** A relative import of any kind: static, dynamic, type-only, or a re-export. */
const IMPORT = /(?:\bfrom |\bimport |\bimport\(\s*)'(\.[^']+)'/g

const sha1 = (...parts) => parts.reduce((hash, part) => hash.update(part), createHash('sha1'))

/** The files of the working directory that git does not ignore, including uncommitted ones. */
function listFiles() {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
  const paths = execFileSync('git', args, { encoding: 'utf8' }).split('\0').sort()
  return paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile())
}

/** The code that a script compiles to, without types, comments and layout. A script with a syntax error stays as it is. */
function compile(path, text) {
  const script = transformSync(path, text)
  if (script.errors.length > 0) return text
  const { code, errors } = minifySync('code.js', script.code, { compress: false, mangle: false })
  return errors.length > 0 ? text : code
}

function hashFile(path) {
  let content = readFileSync(path)
  if (VERSION_PLACES.has(path)) content = String(content).replace(VERSION_PLACES.get(path), '')
  if (SCRIPT.test(path)) content = compile(path, String(content))
  return sha1(`${path} ${statSync(path).mode & 0o100}\0`, content).digest()
}

/** The files whose paths start with one of `prefixes`, and the test code and tools that they import. */
function ownFiles(files, prefixes) {
  const candidates = new Set(files.filter((path) => NOT_SHIPPED.test(path)))
  const own = new Set([...candidates].filter((path) => prefixes.some((at) => path.startsWith(at))))
  // The iteration also visits the files that it adds.
  for (const path of own) {
    if (!SCRIPT.test(path)) continue
    for (const [, specifier] of readFileSync(path, 'utf8').matchAll(IMPORT)) {
      const imported = posix.join(posix.dirname(path), specifier)
      for (const file of [imported, imported.replace(/\.js$/, '.ts')])
        if (candidates.has(file)) own.add(file)
    }
  }
  return [...own].sort()
}

/**
 * The inputs of each suite by its name, as hashes by a description for the table of results. Comments in scripts and the
 * project's version do not count. Needs a git checkout.
 */
export function hashInputs(suites) {
  const files = listFiles()
  const hashes = new Map()
  function hashFiles(paths) {
    for (const path of paths) if (!hashes.has(path)) hashes.set(path, hashFile(path))
    return sha1(...paths.map((path) => hashes.get(path))).digest('hex')
  }
  const shipped = hashFiles(files.filter((path) => !NOT_SHIPPED.test(path)))
  const inputsOf = ({ command, files: prefixes = [] }) => ({
    'the shipped code': shipped,
    'a file of the suite': hashFiles(ownFiles(files, prefixes)),
    'the command': sha1(command).digest('hex'),
    'Node.js': process.version,
  })
  return new Map(suites.map((suite) => [suite.name, inputsOf(suite)]))
}

/** The description of the first input that has changed since `result`, or undefined if the result still counts. */
export function changedInput(result, inputs) {
  return Object.keys(inputs).find((name) => result.inputs?.[name] !== inputs[name])
}
