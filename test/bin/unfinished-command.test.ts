// Goal: a program exits with code 0 only if its command has finished. Method: the real launchers
// run a bundle that leaves nothing in the event loop.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'

let root = ''
beforeAll(async () => {
  mkdirSync('.tmp', { recursive: true })
  root = mkdtempSync(join('.tmp', 'unfinished-command-'))
  // Under Wine, `cpSync` ends the process if the working directory has a non-ASCII name.
  await cp('bin', join(root, 'bin'), { recursive: true })
  mkdirSync(join(root, 'dist/bundle'), { recursive: true })
})
afterAll(() => rmSync(root, { recursive: true }))

function run(program: string, command: string) {
  const source = `exports.main = exports.runUtl = async () => { ${command} }
    exports.optimizeEarly = () => {}`
  writeFileSync(join(root, `dist/bundle/${program}.cjs`), source)
  return spawnSync(process.execPath, [join(root, 'bin', program)], { encoding: 'utf8' })
}

test.each([
  ['etcd', 'awaits a promise that never settles', 'await new Promise(() => {})'],
  ['etcd', 'has started a server that is gone', ''],
  ['etcdctl', 'awaits a promise that never settles', 'await new Promise(() => {})'],
  ['etcdutl', 'awaits a promise that never settles', 'await new Promise(() => {})'],
])('%s fails if its command %s', (program, _name, command) => {
  expect(run(program, command)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining(`${program} exited before its command had finished`),
  })
})

test.each([
  ['etcd', 'process.exitCode = 0'],
  ['etcdctl', 'return 0'],
  ['etcdutl', 'return 0'],
])('%s succeeds if its command has finished', (program, command) => {
  expect(run(program, command)).toMatchObject({ status: 0, stderr: '' })
})
