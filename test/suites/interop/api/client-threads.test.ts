// Goal: `--client-threads` is invisible to clients, with and without TLS, for gRPC and HTTP.
// Method: the same requests to members with two client threads, with an automatic number, and
// with the default.
import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { expectWatchFrames } from '../../../net/grpc/data-frames.js'
import { Authority, type CertificateFiles } from '../support/certificates.js'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { etcdctl, TIMEOUT_FLAGS } from '../support/etcdctl.js'
import { MANY_PROCESSORS, MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

const SCHEMES = ['http', 'https'] as const
const THREADS = ['default', 2, -1] as const
type Threads = (typeof THREADS)[number]
const LARGE = 'x'.repeat(120_000)

describeWith(['daemon', 'etcdctl', 'h2load'], 'a member with client threads', () => {
  const directory = temporaryDirectory('client-threads')
  const members = new Map<string, MemberProcess>()
  let caFile: string

  async function start(scheme: string, threads: Threads, files: CertificateFiles): Promise<void> {
    const peerUrl = `http://127.0.0.1:${await freePort()}`
    const tls = ['--cert-file', files.certFile, '--key-file', files.keyFile]
    const member = new MemberProcess({
      kind: 'ours',
      name: 'n',
      peerUrl,
      directory: join(directory, `${scheme}-${threads}`),
      clientUrl: `${scheme}://127.0.0.1:${await freePort()}`,
      flags: [
        ...['--initial-cluster', `n=${peerUrl}`, '--enable-v2'],
        ...(threads === 'default' ? [] : [`--client-threads=${threads}`]),
        ...(scheme === 'http' ? [] : tls),
      ],
      environment: { ...MANY_PROCESSORS, ETCD_CLIENT_THREADS: '' },
    })
    members.set(`${scheme} ${threads}`, member)
    member.start()
    await untilReady('it serves', async () => (await ask(member, 'get', 'a')).startsWith('0 '))
  }

  beforeAll(async () => {
    mkdirSync(join(directory, 'ca'), { recursive: true })
    const authority = await Authority.create(join(directory, 'ca'))
    caFile = authority.caFile
    const files = await authority.issue('member')
    for (const scheme of SCHEMES) for (const threads of THREADS) await start(scheme, threads, files)
  })
  afterAll(async () => {
    await Promise.all([...members.values()].map((member) => member.kill()))
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })

  const memberOf = (name: string): MemberProcess => {
    const member = members.get(name)
    if (member === undefined) throw new Error(`there is no member ${name}`)
    return member
  }

  async function ask({ clientUrl }: MemberProcess, ...args: readonly string[]): Promise<string> {
    const all = [...TIMEOUT_FLAGS, '--cacert', caFile, ...args]
    const { code, stdout, stderr } = await etcdctl({ endpoints: [clientUrl], args: all })
    return `${code} ${stdout}${stderr}`
  }

  const watchUntil = ({ clientUrl }: MemberProcess, text: string) =>
    etcdctl({
      endpoints: [clientUrl],
      args: ['--cacert', caFile, 'watch', '--prefix', 'k', '--rev', '1'],
      enough: (stdout) => stdout.includes(text),
    })

  function curl({ clientUrl }: MemberProcess, path: string, ...args: readonly string[]): string {
    const all = ['-sS', '-m', '20', '--cacert', caFile, '-w', ' %{http_code}', ...args]
    return spawnSync('curl', [...all, `${clientUrl}${path}`], { encoding: 'utf8' }).stdout
  }

  async function askAll(member: MemberProcess): Promise<readonly string[]> {
    const watched = watchUntil(member, 'DELETE')
    const said = [
      await ask(member, 'put', 'k', 'v'),
      await ask(member, 'put', 'k/large', LARGE),
      await ask(member, 'get', '--prefix', 'k'),
      await ask(member, 'get', 'k', '--rev', '100'),
      await ask(member, 'lease', 'revoke', '1'),
      await ask(member, 'del', 'k'),
      (await watched).stdout,
      curl(member, '/v2/keys/a', '-X', 'PUT', '-d', 'value=1'),
      curl(member, '/v2/keys/a', '--http2'),
      curl(member, '/v3/kv/range', '-d', '{"key":"ay9sYXJnZQ=="}'),
      curl(member, '/nothing'),
      /grpc_server_handled_total\{.*"Put".*/.exec(curl(member, '/metrics'))?.[0] ?? 'not counted',
    ]
    return said.map((text) =>
      text
        // etcdctl names its own connection there.
        .replace(/^.*?\{"level".*\n/m, '')
        .replace(/x{100,}/g, ({ length }) => `${length} x`)
        .replace(/"(member_id|cluster_id|raft_term)":"\d+"/g, ''),
    )
  }

  const threadsOf = ({ pid }: MemberProcess): number => readdirSync(`/proc/${pid}/task`).length

  test('starts threads only if the flag asks for them', () => {
    const usual = threadsOf(memberOf('http default'))
    expect(threadsOf(memberOf('http 2'))).toBeGreaterThanOrEqual(usual + 2)
    expect(threadsOf(memberOf('http -1'))).toBeGreaterThan(usual)
  })

  test('reports the threads that run, and those that could', () => {
    const page = curl(memberOf('http default'), '/metrics')
    expect(page).toMatch(/^etcd_server_client_threads 0$/m)
    expect(page).toMatch(/^etcd_server_client_threads_automatic [1-4]$/m)
    expect(curl(memberOf('http 2'), '/metrics')).toMatch(/^etcd_server_client_threads 2$/m)
  })

  test('other tests get the threads of INTEROP_CLIENT_THREADS', async () => {
    const cluster = new Cluster({ name: 'inherited-threads' })
    onTestFinished(() => cluster.destroy())
    await cluster.startAll(['ours'])
    await cluster.healthy()
    const count = process.env.INTEROP_CLIENT_THREADS ?? 0
    for (const member of cluster.members)
      expect(curl(member, '/metrics')).toContain(`\netcd_server_client_threads ${count}\n`)
  })

  test.each(SCHEMES)('serves and counts the calls of many connections over %s', (scheme) => {
    const member = memberOf(`${scheme} -1`)
    // A gRPC message that puts key `k`.
    const file = join(directory, 'put.bin')
    writeFileSync(file, Buffer.from([0, 0, 0, 0, 3, 0x0a, 1, 0x6b]))
    const { stdout } = spawnSync(
      'h2load',
      [
        ...['-n', '4000', '-c', '100', '-d', file, '-H', 'content-type: application/grpc'],
        `${member.clientUrl}/etcdserverpb.KV/Put`,
      ],
      { encoding: 'utf8' },
    )
    expect(stdout).toContain('4000 succeeded')
    expect(curl(member, '/metrics')).toMatch(/grpc_server_handled_total\{.*"OK".*"Put".* 4000\n/)
    expect(member.log()).not.toContain('a client thread failed')
  })

  test.each(SCHEMES)('responds over %s like a member without threads', async (scheme) => {
    const expected = await askAll(memberOf(`${scheme} default`))
    expect(await askAll(memberOf(`${scheme} 2`))).toEqual(expected)
    expect(expected[0]).toBe('0 OK\n')
  })

  test('shuts down gracefully while a client is watching', async () => {
    const member = memberOf('https 2')
    const watched = watchUntil(member, 'seen')
    await ask(member, 'put', 'k', 'seen')
    // As in etcd, the process exits by the signal.
    expect(await member.stop()).toEqual({ code: null, signal: 'SIGTERM' })
    await watched
  })

  test.for([
    'default',
    2,
  ])('a DATA frame carries bytes of one message (threads: %s)', async (threads) => {
    const member = memberOf(`http ${threads}`)
    const port = Number(new URL(member.clientUrl).port)
    await expectWatchFrames(port, (key, value) => ask(member, 'put', key, value))
  })
})
