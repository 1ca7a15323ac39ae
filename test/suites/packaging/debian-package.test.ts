// Goal: the Debian package keeps the cluster, settings and service through every package operation.
// Method: test/suites/packaging/support/debian-steps.sh installs it under a real systemd, over Debian's
// etcd-server with data.
import { type ExecFileSyncOptionsWithStringEncoding, execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { onPath } from '../interop/support/member-process.js'

const ROOT = resolve(import.meta.dirname, '..', '..', '..')
const SUPPORT = join(import.meta.dirname, 'support')
const canRun =
  process.getuid?.() === 0 && existsSync(onPath('systemd-nspawn')) && existsSync('/usr/bin/etcd')
const BOOT_SECONDS_MAX = 240

describe.skipIf(!canRun)('the Debian package', () => {
  let directory = ''
  let seen: ReadonlyMap<string, string> = new Map()

  beforeAll(() => {
    mkdirSync(join(ROOT, '.tmp'), { recursive: true })
    directory = mkdtempSync(join(ROOT, '.tmp', 'debian-'))
    const options: ExecFileSyncOptionsWithStringEncoding = {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }
    // The package contents are already built.
    const env = { ...process.env, npm_config_ignore_scripts: 'true' }
    const made = execFileSync(join(ROOT, 'tools/debian-package.sh'), [directory], {
      ...options,
      env,
    })
    const steps = join(SUPPORT, 'debian-steps.sh')
    const words = [String(BOOT_SECONDS_MAX), steps, made.trim()]
    const output = execFileSync(join(SUPPORT, 'in-systemd.sh'), words, options)
    seen = new Map(
      output.split('\n').map((line) => {
        const [name = '', ...result] = line.split(': ')
        return [name, result.join(': ')]
      }),
    )
  }, 600_000)
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  test.each([
    ['after the installation', 'active, hello'],
    ['alert rules', '/usr/share/doc/etcd-server-node/examples/prometheus-alerts.yml'],
    ['security policy', '/usr/share/doc/etcd-server-node/SECURITY.md'],
    // As in the Debian and RHEL units: systemd accepts notifications only from the main process.
    ['who may report', 'main'],
    ['found by pidof', 'yes'],
    ['after a crash', 'hello'],
    ['upgraded on a mount, not enabled', 'active, restarted, directory, hello'],
    ['upgraded on a mount, with policy-rc.d', 'active, untouched, directory, hello'],
    ['moved, not enabled and with policy-rc.d', 'active, restarted, symbolic link, hello'],
    ['after the purge of etcd-server', 'enabled, # of the administrator, hello'],
    ['after a stop', 'success, 0 left'],
    ['with other folders', 'active, member'],
    ['installed while the others are down', '0, activating'],
    ['after the purge of this package', '0 folders, member'],
  ])('%s: %s', (step, result) => {
    expect(seen.get(step), [...seen].join('\n')).toBe(result)
  })
})
