// Goal: process metrics match what the system reports. Method: files in Linux's format, and missing
// files.
import { EventEmitter } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { networkBytes, spareDescriptorCheck } from '../../../src/platform/process/open-files.js'

const directory = mkdtempSync(join(tmpdir(), 'open-files-'))
afterAll(() => rmSync(directory, { recursive: true }))

test('network byte counters are found by their column names', () => {
  const path = join(directory, 'netstat')
  const tcp = 'TcpExt: SyncookiesSent InOctets\nTcpExt: 1 2\n'
  writeFileSync(path, `${tcp}IpExt: InNoRoutes InOctets OutOctets\nIpExt: 0 123 456\n`)
  expect(networkBytes(path)).toEqual({ received: 123, sent: 456 })
  writeFileSync(path, tcp)
  expect(networkBytes(path)).toBeUndefined()
  expect(networkBytes(join(directory, 'none'))).toBeUndefined()
})

test('descriptors are spare until a quarter of the limit are clients, and again when one leaves', () => {
  const server = createServer()
  const hasSpare = spareDescriptorCheck(server, 8)
  const clients = [new EventEmitter(), new EventEmitter()] as const
  expect(clients.map((client) => server.emit('connection', client) && hasSpare())).toEqual([
    true,
    false,
  ])
  clients[0].emit('close')
  expect(hasSpare()).toBe(true)
})
