// Goal: errors are classified as Node.js and LevelDB really report them. Method: a preloaded library makes system calls
// of a child process fail with each error number. That part is skipped without Linux and a C compiler.
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { constants } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { failureText } from '../../src/base/failure-text.js'
import { isNoSpace, noSpaceError } from '../../src/base/no-space.js'
import { failureKind, systemReason } from '../../src/base/system-error.js'
import {
  CONNECT_ERRORS,
  lookupError,
  SYSTEM_ERRORS,
  type SystemErrorName,
  socketError,
  systemError,
} from '../support/system-errors.js'

const CHILD = `
  const fs = require('node:fs'), net = require('node:net'), dns = require('node:dns/promises')
  const { once } = require('node:events'), { Level } = require('level')
  const [directory, ...numbers] = process.argv.slice(1)
  const fieldsOf = async (call) => {
    try { await call() } catch (thrown) {
      const error = thrown.cause ?? thrown
      return { ...error, message: error.message }
    }
  }
  const errorsOf = async (number) => ({
    write: await fieldsOf(() => fs.promises.writeFile(directory + '/errno-' + number, 'x')),
    open: await fieldsOf(() => fs.promises.open(directory + '/open-errno-' + number, 'w')),
    writeSync: await fieldsOf(() => fs.writeSync(fs.openSync(directory + '/errno-' + number, 'w'), 'x')),
    level: await fieldsOf(() => new Level(directory + '/open-errno-' + number + '.level').open()),
  })
  const reset = async () => {
    const server = net.createServer((socket) => socket.once('data', () => socket.resetAndDestroy()))
    await once(server.listen(0, '127.0.0.1').unref(), 'listening')
    const socket = net.connect(server.address().port, '127.0.0.1')
    socket.write('x')
    await once(socket.resume(), 'end')
  }
  const network = [
    reset,
    ...['missing.invalid', 'again.invalid'].map((name) => () => dns.lookup(name)),
    ...${JSON.stringify(CONNECT_ERRORS.map((name) => constants.errno[name]))}.map((port) =>
      () => once(net.connect(port, '127.0.0.99'), 'connect')),
  ]
  Promise.all([Promise.all(numbers.map(errorsOf)), Promise.all(network.map(fieldsOf))])
    .then((all) => console.log(JSON.stringify(all)))`

type Seen = Record<'write' | 'open' | 'writeSync' | 'level', { readonly message: string }>

const canInject = process.platform === 'linux' && spawnSync('cc', ['--version']).status === 0
const fieldsOf = (error: Error) => ({ ...error, message: error.message })

describe.skipIf(!canInject)('real errors', () => {
  let directory: string
  let seen: readonly Seen[]
  let seenOnNetwork: readonly object[]
  const seenAs = (name: SystemErrorName): Seen => seen[SYSTEM_ERRORS.indexOf(name)] as Seen
  const errorsOf = (name: SystemErrorName): Error[] =>
    Object.values(seenAs(name)).map((fields) => Object.assign(new Error(), fields))

  beforeAll(() => {
    mkdirSync('.tmp', { recursive: true })
    directory = resolve(mkdtempSync('.tmp/system-error-'))
    // LD_PRELOAD cannot have a space, which the path of the checkout may contain.
    const library = relative('.', join(directory, 'failing-calls.so'))
    execFileSync('cc', ['-shared', '-fPIC', '-o', library, 'test/support/failing-calls.c', '-ldl'])
    const numbers = SYSTEM_ERRORS.map((name) => String(constants.errno[name]))
    const env = { ...process.env, LD_PRELOAD: library, UV_USE_IO_URING: '0' }
    ;[seen, seenOnNetwork] = JSON.parse(
      String(execFileSync(process.execPath, ['-e', CHILD, directory, ...numbers], { env })),
    )
  }, 60_000)
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  test.each(SYSTEM_ERRORS)('the %s that other tests use equals the real one', (name) => {
    const path = join(directory, `open-errno-${constants.errno[name]}`)
    expect(seenAs(name).write).toEqual(fieldsOf(systemError(name)))
    expect(seenAs(name).open).toEqual(fieldsOf(systemError(name, 'open', path)))
  })

  test('the network errors that other tests use equal the real ones', () => {
    const connects = CONNECT_ERRORS.map((name) => {
      const remote = { address: '127.0.0.99', port: constants.errno[name] }
      const fields = fieldsOf(socketError(name, 'connect', remote))
      // Node.js appends the local address if the attempt fails at once.
      return { ...fields, message: expect.stringContaining(fields.message) }
    })
    expect(seenOnNetwork).toEqual([
      fieldsOf(socketError('ECONNRESET', 'read')),
      fieldsOf(lookupError('ENOTFOUND', 'missing.invalid')),
      fieldsOf(lookupError('EAI_AGAIN', 'again.invalid')),
      ...connects,
    ])
  })

  test.each(SYSTEM_ERRORS)('%s is a full disk in every form, or in none', (name) => {
    const isFull = name === 'ENOSPC' || name === 'EDQUOT'
    expect(errorsOf(name).map(isNoSpace)).toEqual([isFull, isFull, isFull, isFull])
  })

  test('an exhausted quota is named in messages', () => {
    for (const error of errorsOf('EDQUOT')) expect(failureText(error)).toMatch(/quota exceeded/i)
  })
})

test.each([
  ['ENOENT', 'NOT_FOUND', 'no such file or directory'],
  ['EACCES', 'DENIED', 'permission denied'],
  ['EDQUOT', 'NO_SPACE', 'disk quota exceeded'],
  ['EMFILE', 'NO_DESCRIPTORS', undefined],
  ['EIO', 'IO', undefined],
] as const)("%s is of the kind %s, and has Go's text if that is listed", (name, kind, reason) => {
  const error = systemError(name, 'open', 'file')
  expect([failureKind(error), systemReason(error)]).toEqual([kind, reason])
})

test('the innermost cause decides', () => {
  expect(isNoSpace(new Error('wrapped', { cause: noSpaceError('full') }))).toBe(true)
  expect(isNoSpace(noSpaceError('full', systemError('EIO')))).toBe(false)
})

test.each([new Error('x'), undefined, null, 'ENOSPC'])('%s has no kind and no reason', (thrown) => {
  expect([failureKind(thrown), systemReason(thrown)]).toEqual(['IO', undefined])
})
