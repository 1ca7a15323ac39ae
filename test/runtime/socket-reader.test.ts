import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { afterEach, describe, expect, it } from 'vitest'
import { keepRead, lentRead, readSocket } from '../../src/runtime/socket-reader.js'

const sockets: Socket[] = []
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy()
})

/** Both ends of a connection: the served socket, and the writing client. */
async function connection() {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const client = connect((server.address() as { port: number }).port, '127.0.0.1')
  const [served] = (await once(server, 'connection')) as [Socket]
  server.close()
  sockets.push(client, served)
  return { client, served }
}

describe('readSocket', () => {
  it('delivers all bytes in order, and does not overwrite them later', async () => {
    const { client, served } = await connection()
    const read: Buffer[] = []
    readSocket(served, (bytes) => read.push(bytes))
    const sent = Buffer.from(Array.from({ length: 300_000 }, (_, at) => at % 251))
    for (let at = 0; at < sent.length; at += 30_000) {
      client.write(sent.subarray(at, at + 30_000))
      while (read.reduce((sum, { length }) => sum + length, 0) < at + 30_000) {
        await new Promise(setImmediate)
      }
    }
    expect(Buffer.concat(read).equals(sent)).toBe(true)
  })

  it('delivers a large read in a shared buffer, which keepRead copies once', async () => {
    const { client, served } = await connection()
    const lent: Buffer[] = []
    const kept: Uint8Array[] = []
    readSocket(served, (bytes) => {
      if (bytes !== lentRead.bytes) return
      lent.push(bytes)
      kept.push(keepRead(bytes))
      expect(keepRead(bytes)).toBe(kept.at(-1))
    })
    served.pause()
    for (const letter of ['a', 'b']) {
      const before = lent.length
      client.write(letter.repeat(50_000))
      await new Promise((resolve) => setTimeout(resolve, 20))
      served.resume()
      while (lent.length === before) await new Promise(setImmediate)
      served.pause()
    }
    expect(lent[0]?.[0]).toBe('b'.charCodeAt(0))
    expect(kept.map((bytes) => Buffer.from(bytes).toString('latin1', 0, 1))).toEqual(['a', 'b'])
    expect([lentRead.bytes, lentRead.copy]).toEqual([undefined, undefined])
  })

  it('delivers nothing while paused, and resumes until the end', async () => {
    const { client, served } = await connection()
    const read: string[] = []
    readSocket(served, (bytes) => read.push(bytes.toString()))
    client.write('first')
    while (read.length === 0) await new Promise(setImmediate)
    served.pause()
    client.end('second')
    await once(client, 'finish')
    for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate)
    expect(read).toEqual(['first'])
    served.resume()
    await once(served, 'end')
    expect(read).toEqual(['first', 'second'])
  })

  it('works with any other stream', async () => {
    const stream = new PassThrough()
    const read: string[] = []
    readSocket(stream, (bytes) => read.push(bytes.toString()))
    stream.end('bytes')
    await once(stream, 'end')
    expect(read).toEqual(['bytes'])
  })
})
