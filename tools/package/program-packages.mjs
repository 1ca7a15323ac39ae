/** The packages that the bundled programs load at run time. Users of the library need more. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { basename, extname, join, resolve } from 'node:path'

/** The backend, CRC-32C, configuration files, self-signed certificates and WebSockets. */
const LOADED = [
  'classic-level',
  '@node-rs/crc32',
  'yaml',
  '@peculiar/x509',
  'reflect-metadata',
  'ws',
]
/** Sources of the native addon, tests and documentation. */
const LEFT_OUT = new Set(['deps', 'binding.cc', 'binding.gyp', 'test', 'tests', 'docs'])
const LEFT_OUT_TYPES = new Set(['.map', '.md', '.ts', '.mts', '.cts'])

const installed = resolve(import.meta.dirname, '../../node_modules')

/** Copies these packages and `more`, with their dependencies, into a node_modules directory. */
export function copyProgramPackages(directory, more) {
  const missing = [...LOADED, ...more].find((name) => !existsSync(join(installed, name)))
  if (missing !== undefined) throw new Error(`the package ${missing} is not in ${installed}`)
  const needed = new Set([...LOADED, ...more])
  for (const name of needed) {
    const path = join(installed, name)
    // It may be nested inside the package that depends on it.
    if (!existsSync(path)) continue
    const { dependencies, optionalDependencies } = JSON.parse(
      readFileSync(join(path, 'package.json'), 'utf8'),
    )
    // The binaries of an addon are optional dependencies, of which npm installs the one that fits.
    for (const other of Object.keys({ ...dependencies, ...optionalDependencies })) {
      if (!other.startsWith('@types/')) needed.add(other)
    }
    const isWanted = (file) =>
      file === path || !(LEFT_OUT.has(basename(file)) || LEFT_OUT_TYPES.has(extname(file)))
    cpSync(path, join(directory, name), { recursive: true, filter: isWanted })
  }

  const builds = join(directory, 'classic-level', 'prebuilds')
  for (const system of readdirSync(builds)) {
    if (system !== `${process.platform}-${process.arch}`)
      rmSync(join(builds, system), { recursive: true })
  }
}
