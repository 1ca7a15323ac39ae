// Checks that `npm install --global` builds and installs the package from a git URL. Commits the
// working tree to a temporary repository, and installs that under a temporary prefix.
import { execFileSync } from 'node:child_process'
import { existsSync, lstatSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const ROOT = resolve(import.meta.dirname, '..', '..', '..')
const TIMEOUT_MS = 900_000

test('a global installation from a git URL runs', { timeout: TIMEOUT_MS }, () => {
  // Outside the checkout, whose node_modules would hide a missing dependency.
  const prefix = mkdtempSync(join(tmpdir(), 'etcd-git-url-'))
  onTestFinished(() => rmSync(prefix, { recursive: true, force: true }))
  const run = (command: string, ...words: string[]): string =>
    execFileSync(command, words, { cwd: prefix, encoding: 'utf8', stdio: 'pipe' })
  const repository = join(prefix, 'repository.git')
  const git = (...words: string[]): string =>
    run('git', '--git-dir', repository, '--work-tree', ROOT, ...words)
  run('git', 'init', '--bare', repository)
  git('add', '--all')
  git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '-qm', 'Test')

  const flags = ['--global', '--prefix', prefix, '--ignore-scripts=false', '--prefer-offline']
  run('npm', 'install', ...flags, '--allow-git=all', '--no-audit', `git+file://${repository}`)

  const installed = join(prefix, 'lib/node_modules/etcd-server')
  expect(lstatSync(installed).isDirectory()).toBe(true)
  expect(existsSync(join(installed, 'node_modules/rolldown'))).toBe(false)
  const smokeTest = join(ROOT, 'tools/package/use-installed.mjs')
  expect(run(process.execPath, smokeTest, installed, join(prefix, 'bin/etcd'))).toBe(
    'put, get, etcdctl, v2 and SIGTERM are right\n',
  )
})
