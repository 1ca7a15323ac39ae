// Goal: clients that are given credentials once keep working when their tokens expire. Method: Go,
// Node.js and Python clients on three members whose tokens expire after one idle second, while
// users change and the leader is killed; with simple tokens and with JWTs.
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { createServer } from 'node:tls'
import { Etcd3, EtcdAuthenticationFailedError, EtcdPermissionDeniedError } from 'etcd3'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Authority } from '../support/certificates.js'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { etcdctl, TIMEOUT_FLAGS } from '../support/etcdctl.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import type { MemberKind, MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { ProxyProcess } from '../support/proxy-process.js'
import { describeWith } from '../support/requirements.js'
import { pause, until } from '../support/until.js'

const secretFile = join(temporaryDirectory('auth-clients-secret'), 'secret')
writeFileSync(secretFile, '0123456789abcdef'.repeat(2))

/** Returns a program's standard output and standard error. */
const run = (program: string, ...args: readonly string[]): Promise<string> =>
  new Promise((resolve) => {
    const options = { encoding: 'utf8', timeout: 90_000 } as const
    execFile(program, args, options, (_error, stdout, stderr) => resolve(`${stdout}${stderr}`))
  })

/**
 * A cluster in which `ann` may use some prefixes. The bcrypt cost is low, because clients need many
 * tokens.
 */
async function startProtected(
  name: string,
  kinds: readonly MemberKind[],
  flags: readonly string[],
): Promise<Cluster> {
  const cluster = await Cluster.start({ name, kinds, flags: ['--bcrypt-cost', '4', ...flags] })
  for (const line of [
    ...['user add root:secret', 'user grant-role root root', 'user add ann:hers', 'role add a'],
    ...['a/', 'user/', '/locks/'].map(
      (key) => `role grant-permission a readwrite --prefix=true ${key}`,
    ),
    ...['user grant-role ann a', 'auth enable'],
  ])
    await cluster.ctl(line.split(' '))
  return cluster
}

/** Finds the leader by its metrics, which need no credentials. */
async function leaderOf({ members }: Cluster): Promise<MemberProcess | undefined> {
  for (const member of members) {
    const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text()
    if (/^etcd_server_is_leader 1$/m.test(metrics)) return member
  }
  return undefined
}

const PYTHON = `
import sys, etcd3
port, ca = sys.argv[1:]
def client(user, password):
    return etcd3.client(host='localhost', port=int(port), ca_cert=ca, user=user, password=password, timeout=10)
def refused(attempt):
    try:
        attempt()
    except Exception as error:
        print(error.details())
ann = client('ann', 'hers')
ann.put('a/python', 'one')
print(ann.get('a/python')[0].decode())
refused(lambda: ann.put('b/python', 'one'))
with ann.lock('a/python-lock', ttl=10):
    print('locked')
refused(lambda: client('ann', 'wrong'))
`

describeWith(['daemon', 'etcdctl'], 'authenticated clients', () => {
  describe.each([
    ['simple', ['--auth-token-ttl', '2']],
    ['jwt', ['--auth-token', `jwt,sign-method=HS256,priv-key=${secretFile},ttl=2s`]],
  ] as const)('with %s tokens', (title, flags) => {
    let cluster: Cluster
    logsOnFailure(() => cluster)
    const root = (line: string): Promise<string> =>
      cluster.ctl(['--user', 'root:secret', ...line.split(' ')])

    beforeAll(async () => {
      cluster = await startProtected(`auth-clients-${title}`, ['ours', 'ours', 'ours'], flags)
    })
    afterAll(() => cluster?.destroy())

    test("npm's etcd3 authenticates, and is held to its permissions", async () => {
      const auth = { username: 'ann', password: 'hers' }
      const client = new Etcd3({ hosts: [...cluster.endpoints], auth })
      try {
        const watcher = await client.watch().key('a/node').create()
        const seen = new Promise((resolve) => watcher.once('put', resolve))
        await client.put('a/node').value('one')
        await seen
        await pause(3500)
        await root('user add nobody:x')
        expect(await client.get('a/node').string()).toBe('one')
        await expect(client.put('b').value('one')).rejects.toThrow(EtcdPermissionDeniedError)
        const wrong = new Etcd3({ hosts: [...cluster.endpoints], auth: { ...auth, password: 'x' } })
        await expect(wrong.get('a/node')).rejects.toThrow(EtcdAuthenticationFailedError)
        wrong.close()
      } finally {
        client.close()
      }
    })

    describeWith(['go-client'], 'Go', () => {
      test('clientv3 survives expired tokens, user changes and a killed leader', async () => {
        const addresses = cluster.endpoints.map((url) => new URL(url).host).join(',')
        const flags = ['-user=ann:hers', '-for=15s']
        // One client writes continuously, and the other lets its token expire between writes.
        const busy = run('go-client', ...flags, addresses, 'user')
        const idle = run('go-client', ...flags, '-pause=4s', addresses, 'user')
        await pause(3000)
        await root('user add late:x')
        const leader = await until('a leader', () => leaderOf(cluster))
        await leader.kill()
        await pause(4000)
        leader.start()
        await root('user delete late')
        expect(await busy).toMatch(/^ok user: /)
        expect(await idle).toMatch(/^ok user: /)
      })
    })
  })

  test('etcdctl through a gRPC proxy has the permissions of its user', async () => {
    const cluster = await startProtected('auth-clients-proxy', ['ours'], [])
    const address = `127.0.0.1:${await freePort()}`
    const member = new URL(cluster.endpoints[0] ?? '').host
    const where = ['--endpoints', member, '--listen-addr', address, '--advertise-client-url', '']
    const args = ['grpc-proxy', 'start', ...where]
    const proxy = new ProxyProcess({
      kind: 'ours',
      name: 'proxy',
      directory: cluster.directory,
      args,
    })
    try {
      await proxy.startUntil('proxy client requests')
      const said = async (line: string, enough?: (text: string) => boolean): Promise<string> => {
        const more = enough === undefined ? {} : { enough }
        const options = {
          endpoints: [address],
          args: [...TIMEOUT_FLAGS, ...line.split(' ')],
          ...more,
        }
        const { stdout, stderr } = await etcdctl(options)
        return `${stdout}${/Error: .*|watch was canceled.*/.exec(stderr)?.[0] ?? ''}`.trim()
      }
      expect(await said('--user ann:hers put a/1 one')).toBe('OK')
      expect(await said('--user ann:hers get a/1')).toBe('a/1\none')
      expect(await said('--user ann:hers get b')).toBe('Error: etcdserver: permission denied')
      expect(await said('get a/1')).toBe('Error: etcdserver: user name is empty')
      const lease = /lease (\w+)/.exec(await said('--user ann:hers lease grant 60'))?.[1]
      const kept = `lease keep-alive --once ${lease}`
      expect(await said(`--user ann:hers ${kept}`)).toContain('keepalived with TTL(60)')
      expect(await said(kept)).toBe('Error: etcdserver: user name is empty')
      const three = (text: string): boolean => text.split('\n').length > 3
      expect(await said('--user ann:hers watch a/1 --rev 1', three)).toBe('PUT\na/1\none')
      expect(await said('--user ann:hers watch b')).toContain('permission denied')
    } finally {
      await proxy.stop('SIGKILL')
      await cluster.destroy()
    }
  })

  // This client does not renew its token, so the token must last, and it sends tokens only over
  // TLS.
  describeWith(['python3-etcd3', 'openssl'], 'in Python', () => {
    test('etcd3 authenticates, and is held to its permissions', async () => {
      const cluster = await startProtected('auth-clients-python', ['ours'], [])
      const authority = await Authority.create(cluster.directory)
      const { certFile, keyFile } = await authority.issue('localhost', 'localhost', 'localhost')
      const [cert, key] = [certFile, keyFile].map((file) => readFileSync(file))
      const member = Number(new URL(cluster.endpoints[0] ?? '').port)
      const front = createServer({ cert, key, ALPNProtocols: ['h2'] }, (socket) => {
        const upstream = connect(member, '127.0.0.1')
        for (const side of [socket, upstream]) side.on('error', () => side.destroy())
        socket.pipe(upstream).pipe(socket)
      })
      const port = await freePort()
      front.listen(port, '127.0.0.1')
      try {
        const printed = await run('/usr/bin/python3', '-c', PYTHON, `${port}`, authority.caFile)
        expect(printed.trim().split('\n')).toEqual([
          'one',
          'etcdserver: permission denied',
          'locked',
          'etcdserver: authentication failed, invalid user ID or password',
        ])
      } finally {
        front.close()
        await cluster.destroy()
      }
    })
  })
})
