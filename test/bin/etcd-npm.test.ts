// Goal: on Linux, the command that npm installs runs the shell part of bin/etcd. Method: a copy of
// bin/ with a bundle that prints the allocator setting and its arguments.
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'

const BUNDLE = `exports.main = (words) => {
  console.log([process.env.MALLOC_MMAP_THRESHOLD_, ...words].join())
  process.exit()
}`

describe.runIf(process.platform === 'linux')('the installed etcd command', () => {
  let root: string
  beforeEach(() => {
    mkdirSync('.tmp', { recursive: true })
    root = resolve(mkdtempSync('.tmp/etcd-npm-'))
    cpSync('bin', join(root, 'bin'), { recursive: true })
    mkdirSync(join(root, 'dist/bundle'), { recursive: true })
    writeFileSync(join(root, 'dist/bundle/etcd.cjs'), BUNDLE)
  })
  afterEach(() => rmSync(root, { recursive: true }))

  const postinstall = () => execFileSync(process.execPath, [join(root, 'bin/postinstall.js')])
  const run = (): string =>
    execFileSync(join(root, 'bin/etcd-npm.js'), ['a b'], {
      env: { PATH: process.env.PATH },
      encoding: 'utf8',
    })

  test('is the shell launcher after the install script', () => {
    postinstall()
    for (const program of ['bin/etcd', 'bin/etcdctl'])
      expect(readFileSync(join(root, `${program}-npm.js`))).toEqual(readFileSync(program))
    expect(run()).toBe('131072,a b\n')
  })

  test('executes the shell launcher without the install script, if Node.js can', () => {
    expect(run()).toBe('execve' in process ? '131072,a b\n' : ',a b\n')
  })

  test.each([
    '"$0" --config-file=/dev/fd/3',
    'ETCD_CONFIG_FILE=/proc/self/fd/3 "$0"',
  ])('keeps the inherited descriptor of %s', (command) => {
    const bundle = `console.log(require('node:fs').readlinkSync('/dev/fd/3')); process.exit()`
    writeFileSync(join(root, 'dist/bundle/etcd.cjs'), bundle)
    const words = ['-c', `${command} 3</dev/zero`, join(root, 'bin/etcd-npm.js')]
    // With this setting, allocator.js does not restart the process under a memory limit.
    const env = { PATH: process.env.PATH, MALLOC_MMAP_THRESHOLD_: '131072' }
    expect(execFileSync('sh', words, { env, encoding: 'utf8' })).toBe('/dev/zero\n')
  })

  test("does not use the shell under Yarn Plug'n'Play", () => {
    writeFileSync(join(root, '.pnp.cjs'), `process.versions.pnp = '3'`)
    writeFileSync(join(root, 'bin/etcd'), `console.log('run by Node.js')`)
    const env = { PATH: process.env.PATH, NODE_OPTIONS: '--require ./.pnp.cjs' }
    const output = execFileSync('bin/etcd-npm.js', { cwd: root, env, encoding: 'utf8' })
    expect(output).toBe('run by Node.js\n')
  })

  test('is left unchanged in a checkout', () => {
    mkdirSync(join(root, 'src'))
    postinstall()
    expect(readFileSync(join(root, 'bin/etcd-npm.js'), 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/)
  })
})
