/** The Node.js runtime of the release archive and the container image. */
import { execFileSync } from 'node:child_process'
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
import { downloadPackage } from './download-package.mjs'

/** The newest LTS release. The package `node-linux-ARCH` on npm contains the official build. */
export const NODE_VERSION = '26.15.1'
/** The oldest release that `engines` in package.json allows. CI runs `npm test` on it. */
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
const ELF_MACHINE_OFFSET = 18
/** For a build on another architecture: the ELF machine type, and Debian's cross package of libatomic. */
const CROSS = {
  x64: {
    machine: 62,
    libatomic: `/usr/x86_64-linux-gnu/lib/${LIBATOMIC}`,
    debianPackage: 'libatomic1-amd64-cross',
  },
  arm64: {
    machine: 183,
    libatomic: `/usr/aarch64-linux-gnu/lib/${LIBATOMIC}`,
    debianPackage: 'libatomic1-arm64-cross',
  },
}

/** Downloads and unpacks a pinned release in `directory`, and returns the path of its root. */
export function downloadNode(version, directory, arch = process.arch) {
  const integrity = INTEGRITY[version][arch]
  if (integrity === undefined)
    throw new Error(`no Node.js build is pinned for ${arch}; pass one with --node`)
  const name = `node-linux-${arch}`
  return downloadPackage({ name, version, integrity }, directory, ['bin/node', 'LICENSE'])
}

function copyLibatomic(path, debianPackage, directory) {
  if (!existsSync(path))
    throw new Error(`Node.js needs ${LIBATOMIC}; install the package ${debianPackage}`)
  copyFileSync(realpathSync(path), join(directory, LIBATOMIC))
  copyFileSync(LIBATOMIC_LICENCE, join(directory, 'LICENSE'))
}

/** `ldd` cannot read a program of another architecture, so this searches it for the library's name. */
function copyForeignLibraries(node, directory, arch) {
  const { machine, libatomic, debianPackage } = CROSS[arch]
  const program = readFileSync(node)
  if (program.readUInt16LE(ELF_MACHINE_OFFSET) !== machine)
    throw new Error(`${node} is not a program for ${arch}`)
  if (program.includes(LIBATOMIC)) copyLibatomic(libatomic, debianPackage, directory)
}

/** Copies libatomic if `node` needs it. Throws if it needs any other uncommon library. */
function copyLibraries(node, directory) {
  const libraries = execFileSync('ldd', [node], { encoding: 'utf8' }).matchAll(/(\S+) => (\S+)/g)
  for (const [, name, path] of libraries) {
    if (SYSTEM_LIBRARY.test(name)) continue
    if (name !== LIBATOMIC)
      throw new Error(`${node} needs ${name}; pass an official Node.js build to --node`)
    copyLibatomic(path, 'libatomic1 or libatomic', directory)
  }
}

/**
 * Installs Node.js in `target`, from `release` (an unpacked download from nodejs.org) or, without
 * it, from the npm registry.
 */
export function installNodeRuntime(target, release, arch) {
  const work = mkdtempSync(join(tmpdir(), 'etcd-node-'))
  try {
    const source = release ?? downloadNode(NODE_VERSION, work, arch)
    for (const directory of ['bin', 'lib']) mkdirSync(join(target, directory), { recursive: true })
    for (const file of ['bin/node', 'LICENSE']) {
      if (!existsSync(join(source, file)))
        throw new Error(
          `--node must name an unpacked Node.js release, but ${source} has no ${file}`,
        )
      copyFileSync(join(source, file), join(target, file))
    }
    const [node, libraries] = [join(source, 'bin/node'), join(target, 'lib')]
    if (arch === process.arch) copyLibraries(node, libraries)
    else copyForeignLibraries(node, libraries, arch)
    // The server is started through this link, because pidof looks for the name etcd.
    symlinkSync('node', join(target, 'bin/etcd'))
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}
