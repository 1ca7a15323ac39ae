// Goal: under a unit that was written for etcd, this server serves the same data or names the
// setting to change. Method: test/suites/packaging/support/unit-steps.sh under a real systemd.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { onPath } from '../interop/support/member-process.js'

const ROOT = resolve(import.meta.dirname, '..', '..', '..')
const SUPPORT = join(import.meta.dirname, 'support')
const canRun =
  process.getuid?.() === 0 && existsSync(onPath('systemd-nspawn')) && existsSync('/usr/bin/etcd')
const BOOT_SECONDS_MAX = 400
const PACKAGES = ['classic-level', 'node-gyp-build'].map((name) => `node_modules/${name}`)
const FILES = ['package.json', 'bin', 'proto', 'dist/bundle', 'dist/console', ...PACKAGES]

describe.skipIf(!canRun)("etcd's systemd units", () => {
  let directory = ''
  let output = ''

  beforeAll(() => {
    mkdirSync(join(ROOT, '.tmp'), { recursive: true })
    directory = mkdtempSync(join(ROOT, '.tmp', 'units-'))
    const archive = join(directory, 'server.tar')
    execFileSync('tar', ['-C', ROOT, '--exclude=compiled', '-cf', archive, ...FILES])
    const words = [String(BOOT_SECONDS_MAX), join(SUPPORT, 'unit-steps.sh'), archive]
    output = execFileSync(join(SUPPORT, 'in-systemd.sh'), words, { encoding: 'utf8' })
  }, 600_000)
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  test.each([
    'shell-wrapper',
    'mutual-tls',
    'working-directory',
    'machine-id',
    'hardened',
  ])("%s serves etcd's data", (unit) => {
    expect(output).toContain(`${unit}: hello, 0 restarts, 1 import, success`)
  })

  test.each([
    /^no-netlink: started/m,
    /^no-executable-memory: .*MemoryDenyWriteExecute=no/m,
    // Only some versions of Node.js use protection keys, and only if the CPU has them.
    /^system-calls: (started|.*SystemCallFilter=@system-service @pkey)/m,
  ])('a restricted member starts or names the setting: %s', (line) => {
    expect(output).toMatch(line)
  })
})
