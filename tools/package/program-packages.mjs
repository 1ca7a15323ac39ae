/**
 * Copies the packages that the bundled programs load at run time, with their dependencies, into a
 * directory. Packages that only users of the library need are left out.
 */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { basename, extname, join, resolve } from 'node:path'
import { parseCommandLine } from '../lib/command-line.mjs'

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
const { directory: folder, packages: more } = parseCommandLine({
  description: 'Copies the packages that the bundled programs load at run time into a directory.',
  usage: '<directory> [packages..]',
  positionals: {
    directory: { type: 'string', describe: 'the node_modules directory to fill' },
    packages: { type: 'string', describe: 'further installed packages to copy' },
  },
})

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
  cpSync(path, join(folder, name), { recursive: true, filter: isWanted })
}

const builds = join(folder, 'classic-level', 'prebuilds')
for (const system of readdirSync(builds)) {
  if (system !== `${process.platform}-${process.arch}`)
    rmSync(join(builds, system), { recursive: true })
}
