// Goal: a certificate is accepted exactly if Go accepts it, for clients and for servers. Method:
// generated hierarchies, verified by crypto/x509, by our path builder, and in real handshakes.
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { connect, createSecureContext, createServer, type Server } from 'node:tls'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connectTls } from '../../../../src/platform/tls/connect-tls.js'
import { opensslCiphers } from '../../../../src/platform/tls/openssl-ciphers.js'
import { presentedChainLeaks } from '../../../../src/platform/tls/peer-chain.js'
import { createSecureServer } from '../../../../src/platform/tls/secure-server.js'
import { serverNameProblem } from '../../../../src/platform/tls/server-name.js'
import { TlsIdentity } from '../../../../src/platform/tls/tls.js'
import { pathOf, problemOf } from '../../../platform/tls/chain-cases.js'
import {
  authority,
  certificate,
  extension,
  IS_CA,
  oid,
  pemOf,
  SHARED_KEY,
  sequence,
} from '../../../platform/tls/der-certificates.js'
import { issue } from '../../../platform/tls/issuer.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { createRandom } from '../../crash/random.js'
import { temporaryDirectory } from '../support/cluster.js'
import { goProblems } from '../support/go-verifies.js'
import { describeWith } from '../support/requirements.js'
import { generateHierarchy, type Hierarchy } from '../support/scenarios/certificate-hierarchies.js'

const CASES = Number(process.env.CERTIFICATE_CASES ?? 1000)
const HANDSHAKES = CASES / 10
/** The side that presents a hierarchy allows whatever OpenSSL can do. */
const ciphers = 'DEFAULT:@SECLEVEL=0'

/**
 * Whether Go reached its limit of signature checks, which says nothing about validity. If it has
 * found invalid chains by then, it reports those instead, but accepts a valid chain on its own.
 */
function hasGoGivenUp(hierarchy: Hierarchy, goProblem: string): boolean {
  if (goProblem.includes('attempts limit reached')) return true
  if (!/no valid chains|incompatible key usage|sign for this name/.test(goProblem)) return false
  const outcome = pathOf(hierarchy)
  if (outcome.kind !== 'valid') return false
  const presented = outcome.chain.slice(0, -1).map(({ raw }) => raw)
  return presented.length > 0 && goProblems([{ ...hierarchy, presented }])[0] === ''
}

describeWith(['go-verifies'], 'certificate chains', () => {
  const directory = temporaryDirectory('certificate-chains')
  const [certFile = '', keyFile = '', trustedCaFile = ''] = ['cert', 'key', 'ca'].map((name) =>
    join(directory, name),
  )
  let cases: (Hierarchy & { readonly goProblem: string })[]

  beforeAll(async () => {
    const random = createRandom(testSeed())
    const hierarchies = Array.from({ length: CASES }, () => generateHierarchy(random))
    const problems = goProblems(hierarchies)
    cases = hierarchies
      .map((hierarchy, at) => ({ ...hierarchy, goProblem: problems[at] as string }))
      .filter((one) => !hasGoGivenUp(one, one.goProblem))
    const { cert, key } = await issue('server', {})
    writeFileSync(certFile, cert)
    writeFileSync(keyFile, key)
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  async function listening(server: Server): Promise<number> {
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return (server.address() as AddressInfo).port
  }

  /** Whether the handshake succeeds and the server's greeting arrives. */
  async function isServed({ anchors, presented, key, host }: Hierarchy): Promise<boolean> {
    const own = { cert: pemOf(presented), key, ciphers }
    writeFileSync(trustedCaFile, pemOf(anchors))
    const identity = new TlsIdentity({
      ...{ certFile, keyFile, clientCertFile: '', clientKeyFile: '', trustedCaFile },
      ...{ clientCertAuth: true, skipServerVerification: false, cipherSuites: [] },
      ...{ minVersion: 'TLS1.2', maxVersion: undefined },
    })
    const server =
      host === ''
        ? createSecureServer({
            identity,
            alpnProtocols: ['h2'],
            handshakeTimeoutMs: 60_000,
            admit: undefined,
            onOpen: (socket) => socket.on('error', () => {}),
            onSecure: (socket) => socket.end(socket.authorized ? 'hello' : ''),
            onRejected: () => {},
          })
        : createServer(own, (socket) => socket.on('error', () => {}).end('hello'))
    const target = { host: '127.0.0.1', port: await listening(server) }
    const socket =
      host === ''
        ? connect({ ...target, ...own, rejectUnauthorized: false })
        : connectTls({
            ...target,
            ca: pemOf(anchors),
            ciphers: opensslCiphers([]),
            checkServerIdentity: (_, leaf) => serverNameProblem(host, leaf),
          })
    let greeting = ''
    socket.on('data', (data) => (greeting += data)).on('error', () => {})
    await new Promise((closed) => socket.on('close', closed))
    server.close()
    return greeting === 'hello'
  }

  function canPresent({ presented, key }: Hierarchy): boolean {
    try {
      createSecureContext({ cert: pemOf(presented), key, ciphers })
      return true
    } catch {
      return false
    }
  }

  test('the path builder agrees with Go', () => {
    const differences = cases
      .map((one, at) => ({ at, go: one.goProblem, ours: problemOf(one) }))
      .filter(({ go, ours }) => (go === '') !== (ours === ''))
    expect(differences.slice(0, 20)).toEqual([])
    const acceptedShare = cases.filter(({ goProblem }) => goProblem === '').length / CASES
    expect(acceptedShare).toBeGreaterThan(0.15)
    expect(acceptedShare).toBeLessThan(0.85)
  })

  test('a trusted CA is an intermediate only if the client presents it', async () => {
    // A mapping from anyPolicy is invalid, but is ignored below an intermediate without policies.
    const extensions = [
      IS_CA,
      extension('551d20', sequence(sequence(oid('2a01')))),
      extension('551d21', sequence(sequence(oid('551d2000'), oid('2a01')))),
    ]
    const trusted = authority('ca1', 'ca2')
    const own = [certificate('app', 'ca0'), authority('ca0', 'ca1', { extensions })]
    const shared = { anchors: [trusted, authority('ca2')], key: SHARED_KEY, host: '' }
    const [long, short] = [
      { ...shared, presented: [...own, trusted] },
      { ...shared, presented: own },
    ]
    expect(goProblems([long, short])).toEqual(['', expect.stringContaining('invalid policies')])
    expect([await isServed(long), await isServed(short)]).toEqual([true, false])
  })

  test('handshakes agree with Go', async () => {
    const differences: object[] = []
    for (const [at, one] of cases.slice(0, HANDSHAKES).entries()) {
      // A malformed certificate that is sent in addition to a valid chain may be ignored.
      if ((one.host !== '' || presentedChainLeaks()) && problemOf(one).includes('failed to parse'))
        continue
      if (!canPresent(one) || (await isServed(one)) === (one.goProblem === '')) continue
      differences.push({ at, host: one.host, go: one.goProblem, ours: problemOf(one) })
    }
    expect(differences.slice(0, 20)).toEqual([])
  })
})
