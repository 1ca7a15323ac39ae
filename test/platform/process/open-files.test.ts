// Goal: figures about the process are those that the system has. Method: files as Linux writes them, and none.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { networkBytes } from '../../../src/platform/process/open-files.js'

const folder = mkdtempSync(join(tmpdir(), 'open-files-'))
afterAll(() => rmSync(folder, { recursive: true }))

test('bytes of the network are found by their names', () => {
  const path = join(folder, 'netstat')
  const tcp = 'TcpExt: SyncookiesSent InOctets\nTcpExt: 1 2\n'
  writeFileSync(path, `${tcp}IpExt: InNoRoutes InOctets OutOctets\nIpExt: 0 123 456\n`)
  expect(networkBytes(path)).toEqual({ received: 123, sent: 456 })
  writeFileSync(path, tcp)
  expect(networkBytes(path)).toBeUndefined()
  expect(networkBytes(join(folder, 'none'))).toBeUndefined()
})
