/** The packages that the bundled programs load at run time. Users of the library need more. */
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, extname, join, resolve } from 'node:path'
import { downloadPackage } from './download-package.mjs'

/** The backend, CRC-32C, configuration files, self-signed certificates, WebSockets and S3. */
const LOADED = [
  'classic-level',
  '@node-rs/crc32',
  'yaml',
  '@peculiar/x509',
  'reflect-metadata',
  'ws',
  '@aws-sdk/client-s3',
]
/** Sources of the native addon, tests and documentation. */
const LEFT_OUT = new Set(['deps', 'binding.cc', 'binding.gyp', 'test', 'tests', 'docs'])
const LEFT_OUT_TYPES = new Set(['.map', '.md', '.ts', '.mts', '.cts'])

const installed = resolve(import.meta.dirname, '../../node_modules')

/** Replaces this machine's binary of the CRC-32C addon with the one that the lockfile pins for `arch`. */
function replaceCrcAddon(directory, arch) {
  for (const name of readdirSync(join(directory, '@node-rs'))) {
    if (name.startsWith('crc32-')) rmSync(join(directory, '@node-rs', name), { recursive: true })
  }
  const name = `@node-rs/crc32-linux-${arch}-gnu`
  const { packages } = JSON.parse(readFileSync(join(installed, '../package-lock.json'), 'utf8'))
  const { version, integrity } = packages[`node_modules/${name}`]
  const work = mkdtempSync(join(tmpdir(), 'etcd-addon-'))
  try {
    cpSync(downloadPackage({ name, version, integrity }, work), join(directory, name), {
      recursive: true,
    })
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/** Copies packages of the checkout, with their dependencies, into a node_modules directory. */
export function copyPackages(directory, names) {
  const missing = names.find((name) => !existsSync(join(installed, name)))
  if (missing !== undefined) throw new Error(`the package ${missing} is not in ${installed}`)
  const needed = new Set(names)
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
}

/** Copies the programs' packages and `more`, with the addons for `arch`. */
export function copyProgramPackages(directory, more, arch = process.arch) {
  copyPackages(directory, [...LOADED, ...more])
  if (arch !== process.arch) replaceCrcAddon(directory, arch)
  const builds = join(directory, 'classic-level', 'prebuilds')
  for (const system of readdirSync(builds)) {
    if (system !== `${process.platform}-${arch}`) rmSync(join(builds, system), { recursive: true })
  }
}
