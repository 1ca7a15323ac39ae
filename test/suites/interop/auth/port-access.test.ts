// Goal: each port accepts the same clients as in etcd, before and after the member has joined.
// Method: the same flags and client for both programs; the client's output must be equal.
import { execFile } from 'node:child_process'
import { existsSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { temporaryDirectory } from '../support/cluster.js'
import { ETCDCTL_35, type MemberKind, MemberProcess } from '../support/member-process.js'
import { OpensslAuthority } from '../support/openssl-authority.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { until, untilReady } from '../support/until.js'

const NEEDS = ['daemon', 'etcd-3.5', 'etcd-3.7', 'etcdctl-3.5', 'openssl'] as const

describeWith(NEEDS, 'the ports of a member', () => {
  const directory = temporaryDirectory('doors')
  const members: MemberProcess[] = []
  let tls: readonly string[]
  let files: Readonly<Record<'cert' | 'key' | 'ca', string>>

  beforeAll(() => {
    const authority = new OpensslAuthority(join(directory, 'ca'))
    const { certFile: cert, keyFile: key } = authority.issue('one')
    files = { cert, key, ca: authority.caFile }
    tls = ['--cacert', files.ca, '--cert', cert, '--key', key]
  })
  afterAll(async () => {
    await Promise.all(members.map((member) => member.kill()))
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })

  /** Bootstraps a member, alone or with `others`, which are not running. */
  async function start(
    kind: MemberKind,
    given: Readonly<{ name: string; flags?: string[]; peers?: 'http' | 'https'; others?: string }>,
  ): Promise<MemberProcess> {
    const { name, flags = [], peers = 'http', others = '' } = given
    const peerUrl = `${peers}://127.0.0.1:${await freePort()}`
    const member = new MemberProcess({
      kind,
      name,
      peerUrl,
      directory: join(directory, `${name}-${kind}`),
      clientUrl: `http://127.0.0.1:${await freePort()}`,
      flags: ['--initial-cluster', `${name}=${peerUrl}${others}`, ...flags],
    })
    members.push(member)
    member.start()
    return member
  }

  /** The last line of etcdctl's output. */
  const ask = (endpoint: string, args: readonly string[], within = '15s'): Promise<string> =>
    new Promise((resolve) => {
      const all = ['--endpoints', endpoint, '--command-timeout', within, ...args]
      execFile(ETCDCTL_35, all, (_error, stdout, stderr) =>
        resolve(`${stdout}${stderr}`.trim().split('\n').at(-1) ?? ''),
      )
    })
  const serves = (member: MemberProcess): Promise<boolean> =>
    untilReady('it serves', async () => (await ask(member.clientUrl, ['put', 'a', 'b'])) === 'OK')

  test('a request times out until the member has joined', async () => {
    const others = `,gone=http://127.0.0.1:${await freePort()}`
    for (const kind of ['etcd-3.5', 'ours'] as const) {
      const member = await start(kind, { name: 'early', others })
      await until(kind, () => /is starting a new election/.test(member.log()))
      const said = await ask(member.clientUrl, ['get', 'a'], '2s')
      expect(said, kind).toBe('Error: context deadline exceeded')
      await member.kill()
    }
  })

  test('the peer port does not serve the client API, with or without TLS', async () => {
    const { cert, key, ca } = files
    const flags = ['--peer-cert-file', cert, '--peer-key-file', key, '--peer-trusted-ca-file', ca]
    for (const kind of ['etcd-3.7', 'ours'] as const) {
      const plain = await start(kind, { name: 'plain' })
      const secure = await start(kind, { name: 'secure', peers: 'https', flags })
      await serves(plain)
      await serves(secure)
      const refused = await Promise.all([
        ask(plain.options.peerUrl, ['get', 'a'], '2s'),
        ask(secure.options.peerUrl, [...tls, 'get', 'a'], '2s'),
      ])
      expect(refused, kind).toEqual(Array(2).fill('Error: context deadline exceeded'))
      if (kind === 'ours') expect(plain.log()).toContain('the peer port does not serve gRPC')
      await Promise.all([plain.kill(), secure.kill()])
    }
  })

  test('http and https client URLs can share an address', async () => {
    const shared = `127.0.0.1:${await freePort()}`
    const both = `http://${shared},https://${shared}`
    const certificate = ['--cert-file', files.cert, '--key-file', files.key]
    for (const kind of ['etcd-3.5', 'ours'] as const) {
      const flags = ['--listen-client-urls', both, ...certificate]
      const member = await start(kind, { name: 'both', flags })
      await until(kind, async () => (await ask(`http://${shared}`, ['put', 'a', 'c'])) === 'OK')
      expect(await ask(`https://${shared}`, ['--cacert', files.ca, 'get', 'a']), kind).toBe('c')
      await member.kill()
    }
  })

  test('a port in use fails the start before anything is written', async () => {
    const sitting = createServer()
    const port = await freePort()
    await new Promise<void>((resolve) => sitting.listen(port, '127.0.0.1', resolve))
    const taken = `http://127.0.0.1:${port}`
    for (const flag of ['--listen-client-urls', '--listen-peer-urls', '--listen-metrics-urls']) {
      const member = await start('ours', { name: flag.slice(9, 13), flags: [flag, taken] })
      expect((await member.ended()).code, flag).toBe(1)
      expect(member.log(), flag).toContain('bind: address already in use')
      expect(existsSync(member.dataDir), flag).toBe(false)
    }
    sitting.close()
  })
})
