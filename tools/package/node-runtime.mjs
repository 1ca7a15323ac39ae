/** The Node.js runtime of the release archive and the container image. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** The newest LTS release. The package `node-linux-ARCH` on npm contains the official build. */
export const NODE_VERSION = '26.15.1'
/** The oldest release that `engines` in package.json allows. CI tests both releases. */
export const OLDEST_NODE_VERSION = '20.19.0'
/** From `npm view node-linux-ARCH@VERSION dist.integrity`. */
const INTEGRITY = {
  [NODE_VERSION]: {
    x64: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
    arm64:
      'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
  },
  [OLDEST_NODE_VERSION]: {
    x64: 'sha512-HzVYgEgabV/n3nP2F9mcxS0Nxgg99jynX9CMovakLmSYTuTdQRbbtw0yadY8+qKcqXfiDAtb2hmtR7nDPzclGA==',
    arm64:
      'sha512-kT7jX7frbsrMrXMsBaFt3Th1SWs5VjxTzd0U8vxcmdCFkaqeu5hFK0+QoYfIo5drmr3DmwJfLtO2gnD/7hNE/Q==',
  },
}
/** The libraries that even a minimal installation of a glibc distribution has. */
const SYSTEM_LIBRARY = /^(ld-linux.*|lib(c|dl|m|pthread|rt|gcc_s|stdc\+\+))\.so/
/** Node.js 25 and later need this library, which minimal installations lack. */
const LIBATOMIC = 'libatomic.so.1'
const LIBATOMIC_LICENCE = join(import.meta.dirname, 'archive/libatomic-licence.txt')

/** Downloads and unpacks a pinned release in `directory`, and returns the path of its root. */
export function downloadNode(version, directory) {
  const expected = INTEGRITY[version][process.arch]
  if (expected === undefined)
    throw new Error(`no Node.js build is pinned for ${process.arch}; pass one with --node`)
  const name = `node-linux-${process.arch}`
  execFileSync('npm', ['pack', '--loglevel=error', '--prefer-offline', `${name}@${version}`], {
    cwd: directory,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const tarball = join(directory, `${name}-${version}.tgz`)
  const actual = `sha512-${createHash('sha512').update(readFileSync(tarball)).digest('base64')}`
  if (actual !== expected)
    throw new Error(`${name}@${version} has the checksum ${actual} instead of ${expected}`)
  execFileSync('tar', ['-xzf', tarball, 'package/bin/node', 'package/LICENSE'], { cwd: directory })
  return join(directory, 'package')
}

/** Copies libatomic if `node` needs it. Throws if it needs any other uncommon library. */
function copyLibraries(node, directory) {
  const libraries = execFileSync('ldd', [node], { encoding: 'utf8' }).matchAll(/(\S+) => (\S+)/g)
  for (const [, name, path] of libraries) {
    if (SYSTEM_LIBRARY.test(name)) continue
    if (name !== LIBATOMIC)
      throw new Error(`${node} needs ${name}; pass an official Node.js build to --node`)
    if (!existsSync(path))
      throw new Error(`Node.js needs ${name}; install the package libatomic1 or libatomic`)
    copyFileSync(realpathSync(path), join(directory, name))
    copyFileSync(LIBATOMIC_LICENCE, join(directory, 'LICENSE'))
  }
}

/**
 * Installs Node.js in `target`, from `release` (an unpacked download from nodejs.org) or, without
 * it, from the npm registry.
 */
export function installNodeRuntime(target, release) {
  const work = mkdtempSync(join(tmpdir(), 'etcd-node-'))
  try {
    const source = release ?? downloadNode(NODE_VERSION, work)
    for (const directory of ['bin', 'lib']) mkdirSync(join(target, directory), { recursive: true })
    for (const file of ['bin/node', 'LICENSE']) {
      if (!existsSync(join(source, file)))
        throw new Error(
          `--node must name an unpacked Node.js release, but ${source} has no ${file}`,
        )
      copyFileSync(join(source, file), join(target, file))
    }
    copyLibraries(join(source, 'bin/node'), join(target, 'lib'))
    // The server is started through this link, because pidof looks for the name etcd.
    symlinkSync('node', join(target, 'bin/etcd'))
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}
