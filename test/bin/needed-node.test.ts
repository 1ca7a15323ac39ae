// Goal: an outdated Node.js gets a clear error. Method: run each program in a process that reports
// an older version.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'

const { engines } = JSON.parse(readFileSync('package.json', 'utf8'))
const [, line20, line22] = /^\^(\S+) \|\| >=(\S+)$/.exec(engines.node) ?? []
const needed = `${line22} or later, or ${line20} or a later 20.x`
let directory = ''
beforeAll(() => {
  mkdirSync('.tmp', { recursive: true })
  directory = mkdtempSync(join('.tmp', 'old-node-'))
})
afterAll(() => rmSync(directory, { recursive: true }))

const runAs = (version: string, program: string) => {
  const claim = join(directory, `${version}.cjs`)
  writeFileSync(claim, `Object.defineProperty(process.versions, 'node', { value: '${version}' })`)
  const words = ['--require', `./${claim}`, program, '--version']
  return spawnSync(process.execPath, words, { encoding: 'utf8' })
}

test.each([
  ['bin/etcd', '18.19.1', `${line20}.0`],
  ['bin/etcd', '21.7.3', '24.0.0'],
  ['bin/etcdctl', '20.18.3', `${line22}.0`],
  ['bin/etcdutl', '22.11.0', '23.0.0'],
])('%s rejects Node.js %s, and accepts %s', (program, old, supported) => {
  const { status, stderr } = runAs(old, program)
  expect(stderr).toBe(`This needs Node.js ${needed}: ${process.execPath} is ${old}\n`)
  expect(status).toBe(1)
  expect(runAs(supported, program).stderr).not.toContain('needs')
})
