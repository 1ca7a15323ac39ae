// Goal: the fault test's client notices a lost connection, so that a stalled watcher means a stalled member.
// Method: a mock server resets the connection while the client opens and cancels streams.
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createSecureServer } from 'node:http2'
import type { AddressInfo, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { createSecureContext } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { METHODS } from '../../../../src/client/methods.js'
import { Authority } from '../../interop/support/certificates.js'
import { Connection } from './connection.js'

test('a failed write ends the streams of a TLS connection', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-connection-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const authority = await Authority.create(directory)
  const { certFile, keyFile } = await authority.issue('server')
  const [ca, cert, key] = [authority.caFile, certFile, keyFile].map((path) => readFileSync(path))
  const server = createSecureServer({ cert, key }).listen(0, '127.0.0.1')
  server.on('stream', (stream) => stream.on('error', () => undefined))
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  const connection = new Connection(url, { secureContext: createSecureContext({ ca }) })
  onTestFinished(() => connection.reset())

  const watch = (onEnd: () => void) =>
    connection.stream(METHODS.watch, {}, { onResponse: vi.fn(), onEnd })
  const onEnd = vi.fn()
  watch(onEnd)
  const [socket] = (await once(server, 'connection')) as [Socket]
  await once(server, 'stream')
  let cancel = watch(vi.fn())
  for (let turn = 0; turn < 8 && onEnd.mock.calls.length === 0; turn += 1) {
    await setImmediate()
    if (turn === 4) socket.resetAndDestroy()
    cancel()
    cancel = watch(vi.fn())
  }

  await vi.waitFor(() => expect(onEnd).toHaveBeenCalledOnce(), { timeout: 10_000 })
})
