// Goal: the TLS server accepts the same clients as Go, and sends Go's alerts to the others. Method:
// a root and an intermediate CA, many kinds of certificates, and real handshakes in both TLS
// versions; check the logged reason and the alert.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { type ConnectionOptions, connect, type Server, TLSSocket } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { verifiedCommonNames } from '../../../src/platform/tls/client-verifier.js'
import { connectTls } from '../../../src/platform/tls/connect-tls.js'
import { createSecureServer, type Rejection } from '../../../src/platform/tls/secure-server.js'
import { TlsIdentity, type TlsOptions } from '../../../src/platform/tls/tls.js'
import { connectWhileTrusted } from '../../../src/server/tls/trusted-servers.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { configWith } from '../../config/every-flag/from-flags.js'
import { authority, certificate, integer, pemOf, SHARED_KEY } from './der-certificates.js'
import { type Issued, issue, revocationListOf, type Wish } from './issuer.js'

const ANY_USAGE = '2.5.29.37.0'
const SERVER_USAGE = '1.3.6.1.5.5.7.3.1'
const CLIENT_USAGE = '1.3.6.1.5.5.7.3.2'
const KEY_ENCIPHERMENT = 4
const base = fileURLToPath(new URL('../../../.tmp/', import.meta.url))
let directory = ''
let root: Issued
let intermediate: Issued
let certificates: readonly Row[]
let server: Server | undefined
const rejections: Rejection[] = []

beforeAll(async () => {
  mkdirSync(base, { recursive: true })
  directory = mkdtempSync(join(base, 'secure-server-'))
  root = await issue('root', { authority: true })
  intermediate = await issue('intermediate', { authority: true }, root)
  const own = await issue('server', {}, intermediate)
  writeFileSync(join(directory, 'server.pem'), own.cert + intermediate.cert)
  writeFileSync(join(directory, 'server-key.pem'), own.key)
  writeFileSync(join(directory, 'root.pem'), root.cert)
  writeFileSync(join(directory, 'intermediate.pem'), intermediate.cert)
  certificates = await issueRows()
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))
afterEach(() => {
  server?.close()
  rejections.length = 0
})

const identityWith = (options: Partial<TlsOptions>): TlsIdentity =>
  new TlsIdentity({
    certFile: join(directory, 'server.pem'),
    keyFile: join(directory, 'server-key.pem'),
    clientCertFile: '',
    clientKeyFile: '',
    trustedCaFile: join(directory, 'root.pem'),
    clientCertAuth: true,
    minVersion: 'TLS1.2',
    maxVersion: undefined,
    cipherSuites: [],
    skipServerVerification: false,
    ...options,
  })

/** Starts a server that greets accepted clients, and returns its port. */
async function listen(
  options: Partial<TlsOptions> = {},
  onSecure = (socket: TLSSocket): unknown => socket.end('hello'),
): Promise<number> {
  const started = createSecureServer({
    identity: identityWith(options),
    alpnProtocols: ['h2'],
    handshakeTimeoutMs: 10_000,
    admit: undefined,
    onOpen: (socket) => socket.on('error', () => socket.destroy()),
    onSecure,
    onRejected: (rejection) => rejections.push(rejection),
  })
  server = started
  await new Promise<void>((resolve) => started.listen(0, '127.0.0.1', resolve))
  return (started.address() as AddressInfo).port
}

/** What the client reads, or the number of the alert that it gets instead. */
function greeted(port: number, options: ConnectionOptions): Promise<string> {
  return new Promise((resolve) => {
    let text = ''
    const socket = connect({
      port,
      host: '127.0.0.1',
      ca: root.cert,
      ALPNProtocols: ['h2'],
      ...options,
    })
    socket.on('data', (data) => {
      text += data.toString()
    })
    socket.on('error', ({ message }) => {
      text = /SSL alert number \d+/.exec(message)?.[0] ?? message
    })
    // Sent with the end of the handshake, as HTTP/2 clients do.
    socket.write('PRI')
    socket.on('close', () => resolve(text))
  })
}

const shown = ({ cert, key }: Issued, ...along: readonly Issued[]): ConnectionOptions => ({
  cert: cert + along.map((one) => one.cert).join(''),
  key,
})

type Row = readonly [name: string, answer: string, reason: string, options: ConnectionOptions]

/** Client certificates, each with the expected result: `hello` or an alert. */
async function issueRows(): Promise<readonly Row[]> {
  const other = await issue('other', { authority: true })
  const narrow = await issue('narrow', { authority: 0 }, root)
  const below = await issue('below', { authority: true }, narrow)
  const bound = await issue('bound', { authority: true, domain: 'example.com' }, root)
  const plain = await issue('plain', {}, root)
  const local = { names: [{ type: 'dns', value: 'localhost' }] } as const
  return [
    ['plain', 'hello', '', shown(plain)],
    [
      'under an authority that is sent along',
      'hello',
      '',
      shown(await issue('a', {}, intermediate), intermediate),
    ],
    ['any usage', 'hello', '', shown(await issue('a', { usages: [ANY_USAGE] }, root))],
    [
      'any usage under another',
      'hello',
      '',
      shown(await issue('a', { usages: [ANY_USAGE] }, intermediate), intermediate),
    ],
    ['usage of clients', 'hello', '', shown(await issue('a', { usages: [CLIENT_USAGE] }, root))],
    [
      'for encipherment only',
      'hello',
      '',
      shown(await issue('a', { keyUsage: KEY_ENCIPHERMENT }, root)),
    ],
    [
      'usage of servers',
      '42',
      'x509: certificate specifies an incompatible key usage',
      shown(await issue('a', { usages: [SERVER_USAGE] }, root)),
    ],
    [
      'any usage of a stranger',
      '48',
      'x509: certificate signed by unknown authority',
      shown(await issue('a', { usages: [ANY_USAGE] }, other), other),
    ],
    [
      'any usage, expired',
      '45',
      'is after',
      shown(await issue('a', { usages: [ANY_USAGE], days: [-3, -2] }, root)),
    ],
    [
      'any usage, strange',
      '42',
      'x509: unhandled critical extension',
      shown(await issue('a', { usages: [ANY_USAGE], strange: true }, root)),
    ],
    [
      'any usage, too far below',
      '42',
      'x509: too many intermediates',
      shown(await issue('a', { usages: [ANY_USAGE] }, below), below, narrow),
    ],
    [
      'expired',
      '45',
      'x509: certificate has expired or is not yet valid: current time',
      shown(await issue('a', { days: [-3, -2] }, root)),
    ],
    ['not yet valid', '45', 'is before', shown(await issue('a', { days: [2, 3] }, root))],
    [
      'a stranger',
      '48',
      'x509: certificate signed by unknown authority',
      shown(await issue('a', {}, other), other),
    ],
    [
      'signed by itself',
      '48',
      'x509: certificate signed by unknown authority',
      shown(await issue('a', {})),
    ],
    [
      'its authority not sent along',
      '48',
      'x509: certificate signed by unknown authority',
      shown(await issue('a', {}, intermediate)),
    ],
    [
      'signed by no authority',
      '48',
      'x509: certificate signed by unknown authority',
      shown(await issue('a', {}, plain), plain),
    ],
    [
      'too far below',
      '42',
      'x509: too many intermediates',
      shown(await issue('a', {}, below), below, narrow),
    ],
    [
      'a name out of bounds',
      '42',
      'DNS name "localhost" is not permitted by any constraint',
      shown(await issue('a', local, bound), bound),
    ],
    [
      'an extension that no one knows',
      '42',
      'x509: unhandled critical extension',
      shown(await issue('a', { strange: true }, root)),
    ],
  ]
}

const noCertificate = (version: 'TLSv1.2' | 'TLSv1.3'): Row => [
  'none',
  version === 'TLSv1.3' ? '116' : '40',
  "tls: client didn't provide a certificate",
  {},
]

describe.each(['TLSv1.2', 'TLSv1.3'] as const)('with %s', (version) => {
  const by = { minVersion: version, maxVersion: version }

  test('each kind of client certificate is accepted, or rejected with the right reason', async () => {
    const port = await listen()
    const rows = [...certificates, noCertificate(version)]
    for (const [name, answer, reason, options] of rows) {
      rejections.length = 0
      const wanted = answer === 'hello' ? answer : `SSL alert number ${answer}`
      expect([name, await greeted(port, { ...by, ...options })]).toEqual([name, wanted])
      expect([name, rejections.length]).toEqual([name, answer === 'hello' ? 0 : 1])
      if (reason !== '') {
        expect(rejections[0]).toMatchObject({ address: '127.0.0.1' })
        expect(rejections[0]?.port).toBeGreaterThan(0)
        expect(`${name}: ${rejections[0]?.reason}`).toContain(reason)
      }
    }
  })

  test('an intermediate CA can be the trust anchor', async () => {
    const port = await listen({ trustedCaFile: join(directory, 'intermediate.pem') })
    const under = await issue('under', {}, intermediate)
    expect(await greeted(port, { ...by, ...shown(under) })).toBe('hello')
    const beside = await issue('beside', {}, root)
    expect(await greeted(port, { ...by, ...shown(beside) })).toBe('SSL alert number 48')
    const dials = identityWith({
      trustedCaFile: join(directory, 'intermediate.pem'),
    }).clientOptions()
    await once(connectTls({ ...dials, ...by, host: '127.0.0.1', port }).resume(), 'close')
    expect(rejections).toHaveLength(1)
  })

  test('a common name that is not allowed is rejected', async () => {
    const port = await listen({ allowedCommonNames: ['one'] })
    const [one, two] = [await issue('one', {}, root), await issue('two', {}, root)]
    expect(await greeted(port, { ...by, ...shown(one) })).toBe('hello')
    expect(await greeted(port, { ...by, ...shown(two) })).toBe('SSL alert number 42')
    expect(rejections[0]?.reason).toBe('client certificate authentication failed')
  })

  test('sessions are not resumed if client certificates are required', async () => {
    const port = await listen()
    const options = { ...by, ...shown(await issue('one', {}, root)) }
    const sessions: Buffer[] = []
    const reused = (session?: Buffer): Promise<boolean> =>
      new Promise((resolve, reject) => {
        const socket = connect({
          port,
          host: '127.0.0.1',
          ca: root.cert,
          ALPNProtocols: ['h2'],
          ...options,
          ...(session === undefined ? {} : { session }),
        })
        socket.on('session', (given) => sessions.push(given))
        socket.on('error', reject)
        let isReused = true
        socket.on('secureConnect', () => {
          isReused = socket.isSessionReused()
        })
        socket.on('close', () => resolve(isReused))
        socket.resume()
      })
    expect(await reused()).toBe(false)
    for (const session of [...sessions]) expect(await reused(session)).toBe(false)
  })
})

test('renegotiation is rejected, so that a client cannot switch certificates', async () => {
  const port = await listen({}, (socket) => socket.on('data', () => socket.end('hello')))
  const options = shown(await issue('one', {}, root))
  const socket = connect({
    port,
    host: '127.0.0.1',
    ca: root.cert,
    ...options,
    maxVersion: 'TLSv1.2',
  })
  const outcome = await new Promise<string>((resolve) => {
    socket.on('error', () => resolve('ended'))
    socket.on('close', () => resolve('ended'))
    socket.on('secureConnect', () => {
      socket.renegotiate({}, (error) => resolve(error === null ? 'renegotiated' : 'refused'))
      socket.write('?')
    })
    socket.on('data', () => resolve('refused'))
  })
  socket.destroy()
  expect(outcome).not.toBe('renegotiated')
})

describe('a server that is dialled', () => {
  /** What the client reads, or why it disconnected, and whether its own data arrived. */
  async function dialled(own: Issued, host = '127.0.0.1'): Promise<readonly [string, boolean]> {
    writeFileSync(join(directory, 'dialled.pem'), own.cert)
    writeFileSync(join(directory, 'dialled-key.pem'), own.key)
    let hasArrived = false
    const files = {
      certFile: join(directory, 'dialled.pem'),
      keyFile: join(directory, 'dialled-key.pem'),
    }
    const port = await listen({ ...files, trustedCaFile: '', clientCertAuth: false }, (socket) => {
      socket.once('data', () => {
        hasArrived = true
        socket.end('hello')
      })
    })
    const client = identityWith({})
    const text = await new Promise<string>((resolve) => {
      const where = {
        port,
        host: '127.0.0.1',
        ...(host === '127.0.0.1' ? {} : { servername: host }),
      }
      const socket = connectTls({ ...where, ...client.clientOptions() })
      socket.write('secret')
      socket.once('data', (data) => resolve(data.toString()))
      socket.once('error', ({ message }) => resolve(message))
    })
    server?.close()
    return [text, hasArrived]
  }

  test('may have a certificate with any extended key usage, but is otherwise verified', async () => {
    const any = { usages: [ANY_USAGE] }
    const names = [{ type: 'dns', value: 'a.test' }] as const
    expect(await dialled(await issue('a', {}, root))).toEqual(['hello', true])
    expect(await dialled(await issue('a', any, root))).toEqual(['hello', true])
    expect(await dialled(await issue('a', { ...any, names }, root), 'a.test')).toEqual([
      ...['hello', true],
    ])
    const refused = async (wish: Wish, issuer: Issued | undefined, text: string): Promise<void> => {
      const [answer, hasArrived] = await dialled(await issue('a', wish, issuer))
      expect(answer).toContain(text)
      expect(hasArrived).toBe(false)
    }
    await refused({ usages: [CLIENT_USAGE] }, root, 'incompatible key usage')
    await refused({ ...any, names }, root, "doesn't contain any IP SANs")
    await refused({ names }, root, "doesn't contain any IP SANs")
    await refused({ ...any, days: [-3, -2] }, root, 'certificate has expired')
    await refused(any, undefined, 'certificate')
    await refused({}, undefined, 'unknown authority')
  })
})

test('a connection is closed when its certificate expires (--certificate-recheck-interval)', async () => {
  const config = configWith('--certificate-recheck-interval=20ms')
  const recheckIntervalMs = config.certificateRecheckIntervalMs
  const port = await listen({ recheckIntervalMs }, (socket) => {
    // Two days later, the certificate has expired.
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 2 * 24 * 3_600_000 })
    socket.write('hello')
  })
  try {
    expect(await greeted(port, shown(await issue('short', {}, root)))).toBe('hello')
  } finally {
    vi.useRealTimers()
  }
  const reasons = rejections.map(({ reason }) => reason)
  expect(reasons.join()).toContain('x509: certificate has expired')
})

function useFakeIntervals(): void {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] })
  onTestFinished(() => void vi.useRealTimers())
}

describe('within a minute of the removal of a CA', () => {
  test('its clients are disconnected by default, and expired clients of another CA are not', async () => {
    const trustedCaFile = join(directory, 'rotating.pem')
    const old = await issue('old', { authority: true })
    writeFileSync(trustedCaFile, old.cert + root.cert)
    const sockets: TLSSocket[] = []
    useFakeIntervals()
    const port = await listen({ trustedCaFile }, (socket) => sockets.push(socket.resume()))
    const closed: Promise<string>[] = []
    for (const ca of [old, root]) {
      closed.push(greeted(port, shown(await issue('client', {}, ca))))
      await expect.poll(() => sockets.length).toBe(closed.length)
    }
    writeFileSync(trustedCaFile, root.cert)
    vi.advanceTimersByTime(60_000)
    expect(rejections[0]?.reason).toContain('unknown authority')
    vi.setSystemTime(Date.now() + 2 * 24 * 3_600_000)
    writeFileSync(trustedCaFile, root.cert + intermediate.cert)
    vi.advanceTimersByTime(60_000)
    expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, false])
    sockets[1]?.end()
    await Promise.all(closed)
  })

  test('the connections to its servers are closed', async () => {
    const port = await listen({ trustedCaFile: '', clientCertAuth: false }, (one) =>
      one.resume().write('hello'),
    )
    const trustedCaFile = join(directory, 'dialing.pem')
    const next = await issue('next', { authority: true })
    writeFileSync(trustedCaFile, root.cert)
    useFakeIntervals()
    const identity = identityWith({ trustedCaFile })
    const options = { ...identity.clientOptions(), port, host: '127.0.0.1' }
    const socket = connectWhileTrusted(identity)(options)
    await once(socket, 'data')
    writeFileSync(trustedCaFile, root.cert + next.cert)
    vi.advanceTimersByTime(60_000)
    expect(socket.destroyed).toBe(false)
    writeFileSync(trustedCaFile, next.cert)
    vi.advanceTimersByTime(60_000)
    expect(socket.destroyed).toBe(true)
    expect(String((await once(socket, 'error'))[0])).toContain('was removed')
  })
})

describe('within a minute of a revocation', () => {
  async function revoke(...revoked: readonly Issued[]): Promise<string> {
    const file = join(directory, 'changing.crl')
    const serials = revoked.map(({ serial }) => serial)
    writeFileSync(file, await revocationListOf(root, serials))
    return file
  }

  test('its clients are disconnected by default, and those with an expired certificate are not', async () => {
    const [good, bad] = [await issue('good', {}, root), await issue('bad', {}, root)]
    const sockets: TLSSocket[] = []
    useFakeIntervals()
    const port = await listen({ revocationListFile: await revoke() }, (socket) =>
      sockets.push(socket.resume()),
    )
    const closed: Promise<string>[] = []
    for (const client of [good, bad]) {
      closed.push(greeted(port, shown(client)))
      await expect.poll(() => sockets.length).toBe(closed.length)
    }
    await revoke(bad)
    vi.advanceTimersByTime(60_000)
    expect(rejections[0]?.reason).toMatch(/serial \w+ revoked/)
    vi.advanceTimersByTime(2 * 24 * 3_600_000)
    expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true])
    sockets[0]?.end()
    await Promise.all(closed)
  })

  test('connections to its server are closed, and new ones send nothing', async () => {
    let received = ''
    const port = await listen({ trustedCaFile: '', clientCertAuth: false }, (socket) =>
      socket.on('data', (data) => {
        received += data
      }),
    )
    useFakeIntervals()
    const connectPeer = connectWhileTrusted(identityWith({ revocationListFile: await revoke() }))
    const send = async (text: string): Promise<string> => {
      const socket = connectPeer({ port, host: '127.0.0.1', ca: root.cert })
      socket.write(text)
      return String((await once(socket, 'error'))[0])
    }
    const first = send('before')
    await expect.poll(() => received).toBe('before')
    await revoke(intermediate)
    vi.advanceTimersByTime(60_000)
    for (const error of [await first, await send('after')]) expect(error).toMatch(/revoked$/)
    await new Promise((resolve) => server?.close(resolve))
    expect(received).toBe('before')
  })
})

test("a client certificate is never verified against the system's CAs", async () => {
  vi.stubEnv('SSL_CERT_FILE', join(directory, 'root.pem'))
  onTestFinished(() => void vi.unstubAllEnvs())
  const port = await listen({ trustedCaFile: '' })
  expect(await greeted(port, shown(await issue('client', {}, root)))).toBe('SSL alert number 48')
})

test('only the verified chain names a client, whatever else it sends', async () => {
  const names: (readonly string[])[] = []
  const port = await listen({}, (socket) => {
    names.push(verifiedCommonNames(socket))
    socket.end('hello')
  })
  const admin = await issue('admin', { authority: true })
  const forged = await issue('root', { authority: true }, admin)
  expect(await greeted(port, shown(await issue('app', {}, root), forged, admin))).toBe('hello')
  expect(names).toEqual([['app', 'root']])
})

describe('a client with intermediate CAs', () => {
  const [leaf, near] = [
    certificate('app', 'near'),
    authority('near', 'far', { serial: integer(2) }),
  ]
  const [far, top] = [authority('far', 'top'), authority('top', 'top', { serial: integer(3) })]
  function listenTrusting(cas: Buffer[], options: Partial<TlsOptions> = {}): Promise<number> {
    const trustedCaFile = join(directory, 'top.pem')
    writeFileSync(trustedCaFile, pemOf(cas))
    return listen({ trustedCaFile, ...options })
  }
  /** The first handshake shows the server how this version of Node.js treats chains. */
  async function greetedTwice(port: number, ...chain: Buffer[]): Promise<string> {
    const options = { cert: pemOf(chain), key: SHARED_KEY }
    const first = await greeted(port, options)
    expect(await greeted(port, options)).toBe(first)
    return first
  }

  test('may send them in any order, but must send them each time', async () => {
    const port = await listenTrusting([top])
    expect(await greetedTwice(port, leaf, far, near)).toBe('hello')
    expect(await greetedTwice(port, leaf, near)).toBe('SSL alert number 48')
  })

  test('is served if trusted CAs have signed each other', async () => {
    const port = await listenTrusting([authority('top', 'Other'), authority('other', 'top')])
    expect(await greetedTwice(port, leaf, near, far)).toBe('hello')
  })

  test.each([
    ['02', 'far', 'SSL alert number 44'],
    ['02', 'top', 'hello'],
    ['03', 'top', 'hello'],
  ])('is revoked only by a certificate that it sends: serial %s of %s', async (serial, ca, response) => {
    const revocationListFile = join(directory, 'crl')
    const issuer = await issue(ca, { authority: true })
    writeFileSync(revocationListFile, await revocationListOf(issuer, [serial]))
    const port = await listenTrusting([top], { revocationListFile })
    expect(await greetedTwice(port, leaf, near, far)).toBe(response)
  })

  test('is not read in a way that leaks them', async () => {
    const port = await listenTrusting([top])
    await greetedTwice(port, leaf, near, far)
    const read = TLSSocket.prototype.getPeerX509Certificate
    let leaks = 0
    const spy = vi.spyOn(TLSSocket.prototype, 'getPeerX509Certificate')
    spy.mockImplementation(function (this: TLSSocket) {
      const first = read.call(this)
      // Node.js never frees the issuers that a read removes from the connection.
      if (first?.issuerCertificate && !read.call(this)?.issuerCertificate) leaks += 1
      return first
    })
    const response = await greetedTwice(port, leaf, near, far).finally(() => spy.mockRestore())
    expect([response, leaks]).toEqual(['hello', 0])
  })
})

test('any client is accepted if no certificate is required', async () => {
  const port = await listen({ trustedCaFile: '', clientCertAuth: false })
  expect(await greeted(port, {})).toBe('hello')
  expect(await greeted(port, shown(await issue('stranger', {})))).toBe('hello')
})

test('a plaintext client and an early disconnect are logged with their reasons', async () => {
  const port = await listen()
  const { connect: connectPlain } = await import('node:net')
  const ended = (text: string): Promise<void> =>
    new Promise((resolve) => {
      const socket = connectPlain(port, '127.0.0.1', () => socket.end(text))
      socket.on('error', () => undefined)
      socket.on('close', () => resolve())
      socket.resume()
    })
  await ended('GET / HTTP/1.1\r\n\r\n')
  await ended('')
  const wanted = ['tls: first record does not look like a TLS handshake', 'EOF']
  await expect
    .poll(() => rejections.map(({ reason }) => reason), { timeout: 15_000 })
    .toEqual(expect.arrayContaining(wanted))
})

test('a replaced CA file applies to new connections', async () => {
  const trustedCaFile = join(directory, 'changing.pem')
  writeFileSync(trustedCaFile, root.cert)
  const log = new MemoryLog()
  const port = await listen({ trustedCaFile, log })
  const next = await issue('next', { authority: true })
  const [before, after] = [await issue('before', {}, root), await issue('after', {}, next)]
  const greetings = async () => [
    await greeted(port, shown(before)),
    await greeted(port, shown(after)),
  ]
  const onlyBefore = ['hello', 'SSL alert number 48']
  expect(await greetings()).toEqual(onlyBefore)
  for (const broken of ['', next.cert.slice(0, -40), 'no certificate\n']) {
    writeFileSync(trustedCaFile, broken)
    expect(await greetings(), broken).toEqual(onlyBefore)
  }
  rmSync(trustedCaFile)
  expect(await greetings()).toEqual(onlyBefore)
  expect(log.lines).toHaveLength(1)
  writeFileSync(trustedCaFile, root.cert + next.cert)
  expect(await greetings()).toEqual(['hello', 'hello'])
  writeFileSync(trustedCaFile, next.cert)
  expect(await greetings()).toEqual(['SSL alert number 48', 'hello'])
})

test('removing a trusted intermediate CA affects only the clients that did not send it', async () => {
  const trustedCaFile = join(directory, 'shrinking.pem')
  writeFileSync(trustedCaFile, intermediate.cert + root.cert)
  const sockets: TLSSocket[] = []
  const port = await listen({ trustedCaFile }, (socket) => sockets.push(socket.resume()))
  const client = await issue('client', {}, intermediate)
  const closed: Promise<string>[] = []
  // The first chain shows whether Node.js leaks memory, which decides how later ones are read.
  for (const sent of [[intermediate], [intermediate], []]) {
    closed.push(greeted(port, shown(client, ...sent)))
    await expect.poll(() => sockets.length).toBe(closed.length)
  }
  const onlyRoot = identityWith({})
  const reasons = sockets.map((socket) => onlyRoot.reverifyClient(socket))
  for (const socket of sockets) socket.end()
  await Promise.all(closed)
  expect(reasons.pop()).toContain('unknown authority')
  // These versions discard what a client has sent, so the other clients must reconnect.
  if (!/^v(24\.21|26\.8)\./.test(process.version)) expect(reasons).toEqual([undefined, undefined])
})
