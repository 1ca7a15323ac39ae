// Goal: a free file can be locked and a held one is detected, with any flock program or none.
// Method: PATH has a script that acts like BusyBox's flock, a broken one, or none; another process
// holds the file.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { lockDescriptor } from '../../../src/platform/fs/file-lock.js'

const FLOCK = spawnSync('sh', ['-c', 'command -v flock'], { encoding: 'utf8' }).stdout?.trim() ?? ''
const PERL = spawnSync('sh', ['-c', 'command -v perl'], { encoding: 'utf8' }).stdout?.trim() ?? ''
const { PATH } = process.env

/**
 * Like the BusyBox applet: no long options, no -E, and status 1 for both a usage error and a held
 * lock.
 */
const BUSYBOX = `#!/bin/sh
for given in "$@"; do case "$given" in --*|-E) echo "Usage: flock [-sxun] FD" >&2; exit 1;; esac; done
exec ${FLOCK} "$@"
`

let root: string
let holder: ChildProcess | undefined
beforeEach(() => {
  mkdirSync('.tmp', { recursive: true })
  root = resolve(mkdtempSync(join('.tmp', 'lock-')))
  mkdirSync(join(root, 'bin'))
  writeFileSync(join(root, 'wal'), '')
})
afterEach(() => {
  process.env.PATH = PATH
  holder?.kill('SIGKILL')
  holder = undefined
  rmSync(root, { recursive: true })
})

/** Locks the file with a PATH that has only this flock, and releases it. */
function lockWith(flock: string | undefined): string {
  if (flock !== undefined) writeFileSync(join(root, 'bin', 'flock'), flock, { mode: 0o755 })
  const descriptor = openSync(join(root, 'wal'), 'r+')
  process.env.PATH = join(root, 'bin')
  try {
    return lockDescriptor(descriptor)
  } finally {
    process.env.PATH = PATH
    closeSync(descriptor)
  }
}

/** Another process has the file open, and locked where there is a flock. */
async function hold(): Promise<void> {
  const script = `exec 3<>"${join(root, 'wal')}"; ${FLOCK === '' ? '' : `${FLOCK} -n 3;`} echo held; exec sleep 60`
  const child = spawn('sh', ['-c', script], { stdio: ['ignore', 'pipe', 'ignore'] })
  holder = child
  await new Promise((done) => child.stdout.once('data', done))
}

const FLOCKS = [
  ['of BusyBox', BUSYBOX],
  ['that ends with 1 whatever it is asked', '#!/bin/sh\nexit 1\n'],
  ['that ends with 2', '#!/bin/sh\nexit 2\n'],
  ['that is missing', undefined],
] as const

test.skipIf(process.platform !== 'linux' || FLOCK === '').each(FLOCKS)(
  'a flock %s: a free file is locked, a held one is not',
  async (_title, flock) => {
    expect(lockWith(flock)).toBe('locked')
    await hold()
    expect(lockWith(flock)).toBe('held')
  },
)

test.skipIf(process.platform !== 'linux')(
  'a process that only reads the file does not block the lock',
  async () => {
    const child = spawn('sh', ['-c', `exec 3<"${join(root, 'wal')}"; echo open; exec sleep 60`], {
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    holder = child
    await new Promise((done) => child.stdout.once('data', done))
    expect(lockWith(undefined)).toBe('locked')
  },
)

test.skipIf(process.platform !== 'linux' || FLOCK === '' || PERL === '')(
  "a lock taken with Perl and one taken with BusyBox's flock exclude each other",
  async () => {
    const descriptor = openSync(join(root, 'wal'), 'r+')
    try {
      expect(lockDescriptor(descriptor)).toBe('locked')
      expect(lockWith(BUSYBOX)).toBe('held')
    } finally {
      closeSync(descriptor)
    }
    await hold()
    const other = openSync(join(root, 'wal'), 'r+')
    onTestFinished(() => closeSync(other))
    expect(lockDescriptor(other)).toBe('held')
  },
)
