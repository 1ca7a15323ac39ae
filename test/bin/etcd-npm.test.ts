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
    expect(readFileSync(join(root, 'bin/etcd-npm.js'))).toEqual(readFileSync('bin/etcd'))
    expect(run()).toBe('131072,a b\n')
  })

  test('executes the shell launcher without the install script, if Node.js can', () => {
    expect(run()).toBe('execve' in process ? '131072,a b\n' : ',a b\n')
  })

  test('is left unchanged in a checkout', () => {
    mkdirSync(join(root, 'src'))
    postinstall()
    expect(readFileSync(join(root, 'bin/etcd-npm.js'), 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/)
  })
})
