// Goal: an allocated test port stays reserved while nothing listens on it, so that a concurrent
// test cannot take the port of a stopped member. Method: another process tries to reserve it.
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { freePort, reservationOf } from '../support/ports.js'

/** Prints the result of reserving the given port. */
const ASK = `
  const server = require('node:net').createServer()
  server.once('error', ({ code }) => console.log(code))
  server.listen({ path: process.argv[1].replace('@', '\\0') }, () => {
    console.log('free')
    server.close()
  })
`
const askElsewhere = (port: number): string =>
  execFileSync(process.execPath, ['-e', ASK, reservationOf(port).replace('\0', '@')], {
    encoding: 'utf8',
  }).trim()

test.skipIf(process.platform !== 'linux')(
  'a port is allocated only once, also across processes',
  async () => {
    const [first, second] = [await freePort(), await freePort()]
    expect(first).not.toBe(second)
    expect([first, second].map(askElsewhere)).toEqual(['EADDRINUSE', 'EADDRINUSE'])
    expect(askElsewhere(1)).toBe('free')
  },
)
