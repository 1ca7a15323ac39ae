// Goal: an outdated Node.js gets a clear error. Method: run each program in a process that reports
// an older version.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'

const { engines } = JSON.parse(readFileSync('package.json', 'utf8'))
const needed = engines.node.replace('>=', '')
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
  'bin/etcd',
  'bin/etcdctl',
  'bin/etcdutl',
])('%s names the required Node.js version', (program) => {
  for (const old of ['18.19.1', '20.18.3']) {
    const { status, stderr } = runAs(old, program)
    expect(stderr).toBe(`This needs Node.js ${needed} or later: ${process.execPath} is ${old}\n`)
    expect(status).toBe(1)
  }
  for (const known of [`${needed}.0`, '22.0.0'])
    expect(runAs(known, program).stderr).not.toContain('needs')
})
