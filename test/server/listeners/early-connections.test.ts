// Goal: before a listener serves, probes get a response, and every other connection waits and then
// arrives with all of its bytes. Method: real sockets, in plaintext and with TLS.
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { selfSignedCertificate } from '../../../src/platform/tls/self-signed.js'
import { TlsIdentity } from '../../../src/platform/tls/tls.js'
import { Listener } from '../../../src/server/listeners/listener.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'

async function createIdentity(): Promise<TlsIdentity> {
  const directory = mkdtempSync(join(tmpdir(), 'early-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const hosts = ['127.0.0.1']
  return new TlsIdentity({
    ...(await selfSignedCertificate({ directory, hosts, validityYears: 1, nowMs: Date.now() })),
    clientCertFile: '',
    clientKeyFile: '',
    trustedCaFile: '',
    clientCertAuth: false,
    minVersion: 'TLS1.2',
    maxVersion: undefined,
    cipherSuites: [],
    skipServerVerification: false,
  })
}

async function received(socket: Socket, length: number): Promise<string> {
  let text = ''
  while (text.length < length) text += String((await once(socket, 'data'))[0])
  return text
}

test.each(['plaintext', 'TLS'])('only probes are served early, in %s', async (kind) => {
  const identity = kind === 'TLS' ? await createIdentity() : undefined
  const address = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const
  const listener = new Listener({ address, side: 'client', log: new MemoryLog() })
  onTestFinished(() => {
    listener.stopAccepting()
    listener.destroyConnections()
  })
  await listener.listen()
  const port = Number(listener.boundAddress.split(':')[1])
  const send = (text: string, ALPNProtocols: string[]): Socket => {
    const options = { host: '127.0.0.1', port, rejectUnauthorized: false, ALPNProtocols }
    const socket = identity ? connectTls(options) : connect(options)
    socket.on('error', () => undefined).write(text)
    return socket
  }
  const first = send('GET /livez HTTP/1.1', ['h2', 'http/1.1'])
  const grpc = send(PREFACE, ['h2'])
  const gateway = send('GET /health HTTP/1.1', ['http/1.1'])
  let isHandshakeDone = false
  grpc.once('secureConnect', () => {
    isHandshakeDone = true
  })
  await once(first, 'connect')
  const respond = (socket: Socket): void => void socket.write('probe')
  listener.serveProbes({ respond, isPlainAllowed: identity === undefined, identity })
  expect(await received(first, 5)).toBe('probe')
  // By now, the listener has read the preface, so this becomes a second chunk.
  expect(await received(send('GET /livez HTTP/1.1', []), 5)).toBe('probe')
  grpc.write(' later')
  expect(await received(send('GET /readyz?verbose HTTP/1.1', []), 5)).toBe('probe')
  expect(await received(send('GET /console/ HTTP/1.1', []), 5)).toBe('probe')
  expect(isHandshakeDone).toBe(false)
  const echo = (socket: Socket, head: Uint8Array = new Uint8Array()): void => {
    socket.write(head)
    socket.pipe(socket)
  }
  // A client thread gets only the descriptor and `head`, not the socket's buffer.
  let bufferedBytes: number | undefined
  const http2 = (socket: Socket, head: Uint8Array): void => {
    bufferedBytes = socket.readableLength
    echo(socket, head)
  }
  const targets = { http1: echo, http2 }
  listener.serve(identity ? { secure: { identity, targets } } : { plain: targets })
  expect(await received(grpc, PREFACE.length + 6)).toBe(`${PREFACE} later`)
  if (identity === undefined) expect(bufferedBytes).toBe(0)
  expect(await received(gateway, 20)).toBe('GET /health HTTP/1.1')
})
