// Goal: no client stays on the stale data of a follower whose disk is full. Method: three real members, one on a tmpfs that a
// ballast file fills, and real clients that are connected to that member. Skipped without the permission to mount.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { request as httpRequest } from 'node:http'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { Etcd3 } from 'etcd3'
import { expect, onTestFinished, type TestContext, test } from 'vitest'
import { errors } from '../../../src/base/errors.js'
import { goLibrary, ourLibrary } from '../interop/support/clients/client-libraries.js'
import { Cluster } from '../interop/support/cluster.js'
import { TIMEOUT_FLAGS } from '../interop/support/etcdctl.js'
import { type MemberOptions, type MemberProcess, ROOT } from '../interop/support/member-process.js'
import { reverseProxyLocation, startNginx } from '../interop/support/nginx.js'
import { describeWith, placeOf } from '../interop/support/requirements.js'
import { pause, until } from '../interop/support/until.js'
import { SmallDisk } from './small-disk.js'

const DISK_BYTES = 120 * 1024 ** 2
const WAIT_MS = 60_000
const DISK_FULL = errors.DISK_FULL.message
const LEADER_KEY = '/patroni/test/leader'
/** Only the last of these tries another member after an error response. The first is Debian's. */
const PATRONIS = ['', 'python-patroni-4.0.4', 'python-patroni-4.1.6'] as const
const NEEDS = ['python-patroni-4.0.4', 'python-patroni-4.1.6', 'patroni', 'nginx'] as const

const key = Buffer.from('news').toString('base64')
const post = ({ clientUrl }: MemberProcess, path: string, body: object): Promise<Response> =>
  fetch(`${clientUrl}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })

async function metric({ clientUrl }: MemberProcess, pattern: RegExp): Promise<number> {
  const lines = (await (await fetch(`${clientUrl}/metrics`)).text()).split('\n')
  return Number(lines.find((line) => pattern.test(line))?.split(' ')[1])
}

/** Starts a program for the rest of the test, and collects its output lines. */
function linesOf([program = '', ...args]: readonly string[], env = {}): readonly string[] {
  const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'ignore'] })
  onTestFinished(() => void child.kill('SIGKILL'))
  const lines: string[] = []
  createInterface(child.stdout).on('line', (line) => lines.push(line))
  return lines
}

/** The body of a response, or `broken` after a connection error. */
const bodyOf = (response: Response): Promise<string> => response.text().catch(() => 'broken')

/** The third member is a follower on a small disk. */
async function start(context: TestContext, flags: readonly string[] = []) {
  let disk: SmallDisk | undefined
  const adapt = async (options: MemberOptions): Promise<MemberOptions> => {
    if (options.name !== 'ours3') return options
    disk = SmallDisk.mountInMemory(join(options.directory, 'data'), DISK_BYTES)
    if (disk === undefined) return context.skip('cannot mount a file system')
    return { ...options, environment: { ETCD_TEST_SEGMENT_BYTES: String(4 * 1024 ** 2) } }
  }
  const cluster = new Cluster({ name: 'full-disk-clients', flags, adapt })
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(cluster.logs(4000))
    for (const member of cluster.members) await member.kill()
    disk?.unmount()
    await cluster.destroy()
  })
  await cluster.startAll(['ours', 'ours', 'ours'])
  await cluster.healthy()
  await cluster.versioned()
  const [other, , full] = cluster.members as [MemberProcess, MemberProcess, MemberProcess]
  await cluster.moveLeader(other)
  const fill = async (): Promise<() => void> => {
    // A running member could find the disk full in a write of LevelDB, and exit.
    await pause(1500)
    const free = (disk as SmallDisk).fill()
    const isFull = async () => (await metric(full, /^etcd_server_unhealthy.*disk_full/)) === 1
    await until('the disk is full', isFull, WAIT_MS)
    // After a short grace period, the follower misses this write.
    await pause(1000)
    await cluster.ctl(['put', 'missed', '1'], { at: other })
    return free
  }
  return { cluster, other, full, fill }
}

describeWith(
  ['daemon', 'etcdctl-3.7', 'clientv3-calls-3.5', ...NEEDS],
  'a follower whose disk stays full',
  () => {
    test('sends its clients away, and serves those that remain once it has space', async (context) => {
      const { cluster, other, full, fill } = await start(context)
      const at = { at: other }
      await cluster.ctl(['put', LEADER_KEY, 'primary'], at)
      const script = join(ROOT, 'test/suites/interop/support/clients/patroni_replica.py')
      const replicas = PATRONIS.map((name, number) =>
        linesOf(['/usr/bin/python3', '-B', script, new URL(full.clientUrl).host, `r${number}`], {
          PYTHONPATH: name && placeOf(name),
        }),
      )

      // These know only the one member. Behind nginx, draining does not slow a client down.
      const location = reverseProxyLocation('grpc_pass', full.clientUrl)
      const nginx = await startNginx(cluster.directory, location, 'http2')
      onTestFinished(() => void nginx.process.kill())
      // Only this package's client asks to be moved, so only its watch outlasts a compaction.
      const loyalEvents = [await ourLibrary([full.clientUrl]).watch('news')]
      await cluster.ctl(['put', 'other', '1'], at)
      const { header } = JSON.parse(await cluster.ctl(['put', 'other', '2', '-wjson'], at))
      await cluster.ctl(['compact', String(header.revision)], at)
      for (const url of [full.clientUrl, nginx.url])
        loyalEvents.push(await goLibrary('3.5')([url]).watch('news'))
      const [, lease = ''] = (await cluster.ctl(['lease', 'grant', '9'], at)).split(' ')
      const etcdctl = [placeOf('etcdctl-3.7'), `--endpoints=${full.clientUrl}`]
      const renewals = linesOf([...etcdctl, 'lease', 'keep-alive', lease])

      // About a third of these open their watches on the full member.
      const notified = new Set<number>()
      for (let number = 0; number < 12; number++) {
        const client = new Etcd3({ hosts: [...cluster.endpoints] })
        onTestFinished(() => client.close())
        const watcher = await client.watch().key('news').create()
        onTestFinished(() => watcher.cancel().catch(() => undefined))
        watcher.on('put', () => notified.add(number))
      }
      const jsonWatch = bodyOf(await post(full, 'watch', { create_request: { key } }))
      const poll = () => fetch(`${full.clientUrl}/v2/keys/news?wait=true`)
      const v2Poll = bodyOf(await poll())
      const replicasSee = (leader: string) =>
        until(leader, () => replicas.every((lines) => lines.at(-1) === leader), WAIT_MS)
      await replicasSee('primary')

      const free = await fill()
      const lines = (await jsonWatch).trim().split('\n')
      expect(lines.map((line) => JSON.parse(line))).toMatchObject([
        { result: { created: true } },
        { error: { code: 14, message: DISK_FULL } },
      ])
      const watchCount = () => metric(full, /^grpc_server_started_total.*method="Watch"/)
      const [closedMs, watchesBefore, renewalsBefore] = [
        Date.now(),
        await watchCount(),
        renewals.length,
      ]
      expect([await v2Poll, await poll().catch(() => 'no response')]).toEqual([
        'broken',
        'no response',
      ])
      for (const [path, request] of [
        ['kv/range', { key }],
        ['watch', { create_request: { key } }],
      ] as const) {
        const response = await post(full, path, request)
        expect(response.headers.get('connection')).toBe('close')
        expect([response.status, await bodyOf(response)]).toEqual([
          503,
          expect.stringContaining(DISK_FULL),
        ])
      }
      expect((await post(full, 'kv/range', { key, serializable: true })).status).toBe(200)

      // A client that returns, as through a proxy that does not fail over, keeps its lease.
      // After `Connection: close`, fetch takes a truncated body for a complete one.
      const renew = async () => {
        const call = httpRequest(`${full.clientUrl}/v3/lease/keepalive`, { method: 'POST' })
        call.end(JSON.stringify({ ID: `${BigInt(`0x${lease}`)}` }))
        const [response] = await once(call, 'response')
        return text(response).catch(() => 'broken')
      }
      expect([await renew(), await renew()]).toEqual(['broken', expect.stringContaining('"TTL"')])

      await cluster.ctl(['put', 'news', '1'], at)
      await cluster.ctl(['del', LEADER_KEY], at)
      await replicasSee('no leader')
      await until('the watches of etcd3 have the event', () => notified.size === 12, WAIT_MS)
      await until('the lease is renewed', () => renewals.length > renewalsBefore + 1, WAIT_MS)
      const program = join(ROOT, 'bin/etcdctl')
      const { stdout } = await cluster.tryCtl([...TIMEOUT_FLAGS, 'doctor'], { program })
      expect(stdout).toMatch(/BROKEN.*ours3.*disk/s)
      // Each client gets at most two rejections in a second.
      const clientCount = loyalEvents.length + replicas.length + notified.size + 1
      const opened = (await watchCount()) - watchesBefore
      expect(opened).toBeLessThan(2 * clientCount * ((Date.now() - closedMs) / 1000 + 1))

      free()
      await Promise.all(loyalEvents.map((event) => event()))
      expect(await cluster.ctl(['lease', 'timetolive', lease], at)).toContain('remaining')
      expect(await cluster.ctl(['get', 'news', '--print-value-only'], { at: full })).toBe('1')
    })

    test('keeps its clients with --redirect-clients=false', async (context) => {
      const { cluster, other, full, fill } = await start(context, ['--redirect-clients=false'])
      const event = await goLibrary('3.5')([full.clientUrl]).watch('news')
      const poll = bodyOf(await fetch(`${full.clientUrl}/v2/keys/news?wait=true`))
      const free = await fill()
      await pause(7000)
      const read = await post(full, 'kv/range', { key })
      expect(await read.text()).not.toContain(DISK_FULL)
      free()
      await cluster.ctl(['put', 'news', '1'], { at: other })
      await fetch(`${other.clientUrl}/v2/keys/news?value=1`, { method: 'PUT' })
      await event()
      expect(await poll).toContain('"action":"set"')
      expect(await metric(full, /^grpc_server_started_total.*method="Watch"/)).toBe(1)
    })
  },
)
