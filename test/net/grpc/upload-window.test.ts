// Goal: large requests wait in their client instead of being rejected. Method: Node's HTTP/2 client sends several times the
// memory budget at once, and the window alone is driven with fake streams.
import { once } from 'node:events'
import { connect } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { UploadWindow } from '../../../src/net/grpc/upload-window.js'
import type { StreamHost } from '../../../src/net/http2/stream.js'
import { callMemoryOf } from '../../../src/server/client-port/call-memory-of.js'
import { startEchoServer } from './echo-service.js'

test('concurrent requests beyond the budget succeed, and the window is restored', async () => {
  const budget = new MemoryBudget(16 * 2 ** 20)
  const server = await startEchoServer({ memory: callMemoryOf(budget, 128) })
  const session = connect(`http://127.0.0.1:${server.port}`, { maxSessionMemory: 1000 })
  onTestFinished(() => {
    session.destroy()
    return server.close()
  })
  await once(session, 'remoteSettings')
  // One unknown field of 512 KiB, which is not echoed.
  const message = Buffer.alloc(9 + 2 ** 19)
  message.writeUInt32BE(message.length - 5, 1)
  message.set([0x7a, 0x80, 0x80, 0x20], 5)
  const call = (): Promise<unknown> =>
    new Promise((resolve) => {
      session
        .request({
          ':method': 'POST',
          ':path': '/test.Echo/Unary',
          'content-type': 'application/grpc',
        })
        .on('trailers', (trailers) => resolve(trailers['grpc-status']))
        .on('close', resolve)
        .resume()
        .end(message)
    })
  expect(new Set(await Promise.all(Array.from({ length: 80 }, call)))).toEqual(new Set(['0']))
  await expect
    .poll(() => session.remoteSettings.initialWindowSize, { timeout: 20_000 })
    .toBe(2 ** 20)
  expect([await call(), budget.bytesOf('requests')]).toEqual(['0', 0])
})

test('admits in order, skips cancelled requests, and gives each connection one request', () => {
  const window = new UploadWindow(400)
  const add = (host: object, bytes: number) => {
    const stream = {
      host: host as StreamHost,
      isHeld: false,
      holdBack(): void {
        this.isHeld = true
      },
      resumeReading(): void {
        this.isHeld = false
      },
    }
    window.add(stream, bytes)
    return stream
  }
  const [busy, other] = [{}, {}]
  const first = add(busy, 50)
  const cancelled = add(busy, 20)
  const waiting = [add(busy, 20), add(busy, 20)]
  const held = (): boolean[] => waiting.map(({ isHeld }) => isHeld)
  const oversized = add(other, 500)
  expect([first.isHeld, oversized.isHeld, held()]).toEqual([false, false, [true, true]])
  window.remove(cancelled)
  window.remove(first)
  expect(held()).toEqual([false, true])
  window.remove(oversized)
  window.onTick()
  expect(held()).toEqual([false, false])
})
