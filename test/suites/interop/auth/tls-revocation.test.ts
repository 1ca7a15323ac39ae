// Goal: client listeners, peer listeners and the gRPC proxy reject revoked certificates as etcd
// does. Method: Debian's etcdctl connects with a valid and a revoked certificate while the CRL
// changes, to both kinds of member and proxy; then a mixed cluster runs with a revoked member.
// openssl provides the CA.
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { CertificateFiles } from '../support/certificates.js'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { etcdctl } from '../support/etcdctl.js'
import { MemberProcess } from '../support/member-process.js'
import { OpensslAuthority } from '../support/openssl-authority.js'
import { freePort } from '../support/ports.js'
import { ProxyProcess } from '../support/proxy-process.js'
import { describeWith } from '../support/requirements.js'
import { until, untilReady } from '../support/until.js'

const KINDS = ['etcd', 'ours'] as const

describeWith(['daemon', 'etcd', 'etcdctl', 'openssl'], 'certificate revocation', () => {
  const directory = temporaryDirectory('revocation')
  let authority: OpensslAuthority
  let server: CertificateFiles
  let good: CertificateFiles
  let bad: CertificateFiles
  const list = join(directory, 'revoked.list')

  beforeAll(() => {
    authority = new OpensslAuthority(join(directory, 'ca'))
    server = authority.issue('server')
    good = authority.issue('good')
    bad = authority.issue('bad')
    authority.writeList(join(directory, 'empty.list'))
    authority.revoke('bad')
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))

  async function canRead(endpoint: string, { certFile, keyFile }: CertificateFiles) {
    const files = ['--cacert', authority.caFile, '--cert', certFile, '--key', keyFile]
    const args = ['--command-timeout', '2s', ...files, 'get', 'x']
    return (await etcdctl({ endpoints: [endpoint], args })).code === 0
  }

  /**
   * Whether an HTTP request with this certificate gets a response; a rejected client is
   * disconnected.
   */
  function isLetIn(endpoint: string, { certFile, keyFile }: CertificateFiles): Promise<boolean> {
    const { hostname, port } = new URL(endpoint)
    const [cert, key, ca] = [certFile, keyFile, authority.caFile].map((file) => readFileSync(file))
    return new Promise((resolve) => {
      const socket = connect({
        host: hostname,
        port: Number(port),
        cert,
        key,
        ca,
        ALPNProtocols: ['http/1.1'],
      })
      socket.on('secureConnect', () => socket.write('GET /health HTTP/1.1\r\nHost: x\r\n\r\n'))
      socket.once('data', () => {
        resolve(true)
        socket.destroy()
      })
      socket.on('error', () => socket.destroy())
      socket.on('close', () => resolve(false))
    })
  }

  /** Which clients are accepted with each CRL, one row per CRL. */
  async function table(endpoint: string): Promise<readonly string[]> {
    const rows: string[] = []
    const row = async (name: string): Promise<void> => {
      const who = [await isLetIn(endpoint, good), await isLetIn(endpoint, bad)]
      rows.push(`${name}: good ${who[0]}, bad ${who[1]}`)
    }
    authority.writeList(list)
    await untilReady('it serves', () => canRead(endpoint, good))
    expect(await canRead(endpoint, bad)).toBe(false)
    await row('a list in DER')
    rmSync(list)
    await row('no list any more')
    authority.writeList(list, 'PEM')
    await row('a list in PEM')
    writeFileSync(list, 'garbage')
    await row('garbage')
    return rows
  }
  /** Without a CRL, etcd rejects all clients; our member keeps the last valid one. */
  const expectedOf = (kind: (typeof KINDS)[number]): readonly string[] => [
    'a list in DER: good true, bad false',
    `no list any more: good ${kind === 'ours'}, bad false`,
    'a list in PEM: good true, bad false',
    `garbage: good ${kind === 'ours'}, bad false`,
  ]

  const clientFlags = (): string[] => [
    ...['--cert-file', server.certFile, '--key-file', server.keyFile],
    ...['--trusted-ca-file', authority.caFile, '--client-crl-file', list],
  ]

  for (const kind of KINDS) {
    test(`a member of ${kind} checks clients against the current CRL`, async () => {
      const own = join(directory, kind)
      const peerUrl = `http://127.0.0.1:${await freePort()}`
      const member = new MemberProcess({
        kind,
        name: 'n',
        directory: own,
        peerUrl,
        clientUrl: `https://127.0.0.1:${await freePort()}`,
        flags: ['--initial-cluster', `n=${peerUrl}`, '--client-cert-auth', ...clientFlags()],
      })
      try {
        member.start()
        expect(await table(member.clientUrl)).toEqual(expectedOf(kind))
        expect(member.log()).toContain('transport: certificate serial 03 revoked')
        expect(member.log()).toContain(`open ${list}: no such file or directory`)
      } finally {
        await member.kill()
      }
    })

    test(`a gRPC proxy of ${kind} checks clients against the current CRL`, async () => {
      const cluster = await Cluster.start({ name: 'revocation-proxy', kinds: ['ours'] })
      const address = `127.0.0.1:${await freePort()}`
      const at = ['--listen-addr', address, '--endpoints', new URL(cluster.endpoints[0] ?? '').host]
      const args = ['grpc-proxy', 'start', ...at, ...clientFlags()]
      const proxy = new ProxyProcess({ kind, name: `${kind}-proxy`, directory, args })
      try {
        await proxy.startUntil('listening for gRPC proxy client requests')
        expect(await table(`https://${address}`)).toEqual(expectedOf(kind))
      } finally {
        await proxy.stop('SIGKILL')
        await cluster.destroy()
      }
    })
  }

  for (const revoked of KINDS) {
    test(`peers reject connections from a member of ${revoked} with a revoked certificate`, async () => {
      // Our members send the CA certificate too, so its serial number must not be in this CRL.
      const peerAuthority = new OpensslAuthority(join(directory, `peers-${revoked}`))
      const shown = ['first', 'second', 'third'].map((name) => peerAuthority.issue(name))
      const cluster: Cluster = new Cluster({
        name: 'revocation-peers',
        adapt: async (planned) => {
          const { certFile = '', keyFile = '' } = shown[cluster.members.length] ?? {}
          return {
            ...planned,
            peerUrl: planned.peerUrl.replace('http:', 'https:'),
            environment: {
              ETCD_PEER_CERT_FILE: certFile,
              ETCD_PEER_KEY_FILE: keyFile,
              ETCD_PEER_TRUSTED_CA_FILE: peerAuthority.caFile,
              ETCD_PEER_CLIENT_CERT_AUTH: 'true',
              ETCD_PEER_CRL_FILE: list,
            },
          }
        },
      })
      peerAuthority.writeList(list)
      try {
        await cluster.startAll(['etcd', 'ours', revoked])
        await cluster.healthy()
        const [first, second, third] = cluster.members
        if (first === undefined || second === undefined || third === undefined) throw new Error()
        await third.kill()
        peerAuthority.revoke('third')
        peerAuthority.writeList(list)
        third.start()
        for (const one of [first, second])
          await until(`${one.name} refuses it`, () =>
            one.log().includes('transport: certificate serial 03 revoked'),
          )
        copyFileSync(join(directory, 'empty.list'), list)
        await cluster.healthy()
        expect(await cluster.ctl(['put', 'among', 'all'], { at: third })).toBe('OK')
      } catch (error) {
        throw new Error(`${String(error)}\n${cluster.logs()}`)
      } finally {
        await cluster.destroy()
      }
    })
  }
})
