// Goal: an installed server has the process name etcd, however it is started. Method: run the tool
// on a copy of the launcher, with a stand-in for Node.js that prints how it was called.
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const ROOT = resolve(import.meta.dirname, '..')

test.runIf(process.platform === 'linux')('the launcher calls Node.js as etcd', () => {
  mkdirSync(join(ROOT, '.tmp'), { recursive: true })
  const directory = mkdtempSync(join(ROOT, '.tmp', 'name-node-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  cpSync(join(ROOT, 'bin'), join(directory, 'bin'), { recursive: true })
  const node = join(directory, 'other-node')
  writeFileSync(node, '#!/bin/sh\necho "$0"\n', { mode: 0o755 })
  execFileSync(join(ROOT, 'tools/package/name-node.sh'), [directory, node])
  const launcher = join(directory, 'bin/etcd')
  const named = join(directory, 'node/etcd')
  const env = { ...process.env, NOTIFY_SOCKET: '' }
  expect(execFileSync('sh', [launcher], { env, encoding: 'utf8' })).toBe(`${named}\n`)
  expect(readFileSync(launcher, 'utf8')).toContain(`start_member '${named}' `)
})
