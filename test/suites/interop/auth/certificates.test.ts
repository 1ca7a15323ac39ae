// Goal: with --client-cert-auth, a certificate identifies its user as in etcd. Method: etcd 3.5 and
// our member have the same users; client certificates name a user, an unknown user or nobody, with
// and without a token.
import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import * as grpc from '@grpc/grpc-js'
import { afterAll, expect, test } from 'vitest'
import { Authority, type CertificateFiles } from '../support/certificates.js'
import { AuthAsker } from '../support/clients/auth-request.js'
import { temporaryDirectory } from '../support/cluster.js'
import { type MemberKind, MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

const directory = temporaryDirectory('auth-certificates')
afterAll(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))

const A = { key: Buffer.from('a') }

describeWith(['daemon', 'etcd-3.5'], 'certificate authentication', () => {
  /** The response for each combination of client and request. */
  async function answersOf(kind: MemberKind, authority: Authority): Promise<readonly unknown[]> {
    const issue = (name: string) => authority.issue(`${kind}-${name}`, name, 'localhost')
    const own = await issue('server')
    const peerUrl = `http://127.0.0.1:${await freePort()}`
    const port = await freePort()
    const files = ['--cert-file', own.certFile, '--key-file', own.keyFile]
    mkdirSync(join(directory, kind))
    const member = new MemberProcess({
      kind,
      name: 'n',
      directory: join(directory, kind),
      peerUrl,
      clientUrl: `https://127.0.0.1:${port}`,
      flags: [
        ...['--initial-cluster', `n=${peerUrl}`, '--client-cert-auth', '--bcrypt-cost', '4'],
        ...[...files, '--trusted-ca-file', authority.caFile],
      ],
    })
    const pem = ({ certFile, keyFile }: CertificateFiles) =>
      [authority.caFile, keyFile, certFile].map((file) => readFileSync(file)) as [
        Buffer,
        Buffer,
        Buffer,
      ]
    const askerOf = async (name: string): Promise<AuthAsker> =>
      new AuthAsker(
        `https://localhost:${port}`,
        grpc.credentials.createSsl(...pem(await issue(name))),
      )
    const [root, ann, stranger] = [
      await askerOf('root'),
      await askerOf('ann'),
      await askerOf('eve'),
    ]
    const page = async (name: string): Promise<string> => {
      const [ca, key, cert] = pem(await issue(name))
      const options = {
        host: 'localhost',
        port,
        ca,
        key,
        cert,
        method: 'POST',
        path: '/v3/kv/range',
      }
      return new Promise((resolve, reject) => {
        const asked = request(options, async (response) => {
          let text = ''
          for await (const chunk of response) text += chunk
          resolve(text)
        })
        asked.on('error', reject)
        asked.end(JSON.stringify({ key: A.key.toString('base64') }))
      })
    }
    try {
      member.start()
      await untilReady(
        'it serves',
        async () => !String(await root.ask('KV/Range', A)).startsWith('14'),
      )
      for (const [name, asked] of [
        ['Auth/UserAdd', { name: 'root', password: 'p' }],
        ['Auth/UserAdd', { name: 'ann', options: { no_password: true } }],
        ['Auth/RoleAdd', { name: 'r' }],
        ['Auth/RoleGrantPermission', { name: 'r', perm: { permType: 'READ', ...A } }],
        ['Auth/UserGrantRole', { user: 'root', role: 'root' }],
        ['Auth/UserGrantRole', { user: 'ann', role: 'r' }],
        ['Auth/AuthEnable', {}],
      ] as const)
        await root.first(name, asked)
      const login = { name: 'root', password: 'p' }
      const { token } = (await ann.first('Auth/Authenticate', login)) as { readonly token: string }
      const put = { ...A, value: A.key }
      return [
        await ann.ask('KV/Range', A),
        await ann.ask('KV/Put', put),
        await ann.ask('KV/Put', put, { token }),
        await ann.ask('KV/Range', A, { token: 'Forged.1' }),
        await ann.ask('KV/Range', A, { 'grpcgateway-accept': '*/*' }),
        await ann.ask('Watch/Watch', { create_request: A }),
        await stranger.ask('KV/Range', A),
        await stranger.ask('Cluster/MemberList', {}),
        await root.ask('Auth/UserList', {}),
        await page('root'),
      ]
    } finally {
      for (const asker of [root, ann, stranger]) asker.close()
      await member.kill()
    }
  }

  test('gives the same responses as etcd', async () => {
    const authority = await Authority.create(directory)
    const theirs = await answersOf('etcd-3.5', authority)
    expect(theirs[0]).toMatchObject({ count: '0' })
    const ours = await answersOf('ours', authority)
    expect(ours.slice(0, -1)).toEqual(theirs.slice(0, -1))
    // etcd's JSON gateway always rejects such a certificate, even with a token.
    expect(theirs.at(-1)).toContain('CommonName of client')
    expect(ours.at(-1)).toContain('etcdserver: user name is empty')
  })
})
