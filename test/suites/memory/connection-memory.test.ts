// Goal: a member reclaims every connection, however it ends. Method: clients of each port and protocol stop at each stage in each
// way, and read nothing. The member's sockets and reservations must return to their idle values. Its timeouts are shortened.
import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { setTimeout as pause } from 'node:timers/promises'
import { connect as connectTls, createSecureContext } from 'node:tls'
import { test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import { freePort } from '../interop/support/ports.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import {
  ANY_PORT,
  CLIENT_HTTP,
  type Conversations,
  HTTP2,
  LARGE_RANGE,
  PEER_HTTP,
  PREFACE,
  WATCHES,
} from './support/connections/conversations.js'
import { httpCall } from './support/floods/flood-client.js'

const PRELOAD = join(import.meta.dirname, 'support/connections/short-timeouts.cjs')
const secureContext = createSecureContext()

interface Client {
  readonly tcp: Socket
  readonly socket: Socket
}

const ENDINGS: Readonly<Record<string, (client: Client) => unknown>> = {
  close: ({ socket }) => socket.destroy(),
  'half-close': ({ socket }) => socket.end(),
  reset: ({ tcp }) => tcp.destroyed || tcp.resetAndDestroy(),
  silence: () => undefined,
}

/** What a client has sent at each stage. */
function stagesOf(conversations: Conversations, ending: string): Set<string> {
  const stages = new Set([''])
  for (const [name, steps] of Object.entries(conversations)) {
    let sent = ''
    for (const step of steps) {
      stages.add(sent + step.slice(0, step.length / 2))
      sent += step
      stages.add(sent)
    }
    if (name in WATCHES && ending === 'silence') stages.delete(sent)
  }
  return stages
}

async function clientHello(): Promise<string> {
  const wire = new PassThrough()
  const sent = new Promise<Buffer>((resolve) => {
    wire._write = resolve
  })
  const socket = connectTls({ socket: wire })
  return (await sent.finally(() => socket.destroy())).toString('latin1')
}

/** Omits Unix sockets: the first backlog opens a pair that duplicates listeners from then on. */
function socketCount(pid: number): number {
  const unixSockets = readFileSync(`/proc/${pid}/net/unix`, 'utf8').split('\n')
  const unixInodes = new Set(unixSockets.map((line) => line.split(/ +/)[6]))
  return readdirSync(`/proc/${pid}/fd`).filter((fd) => {
    const inode = /^socket:\[(\d+)\]/.exec(readlinkSync(`/proc/${pid}/fd/${fd}`))?.[1]
    return inode !== undefined && !unixInodes.has(inode)
  }).length
}

describeWith(['daemon'], 'connections are reclaimed', () => {
  test.concurrent.for([
    { threads: 0, hasHttpPort: false },
    { threads: 1, hasHttpPort: false },
    { threads: 1, hasHttpPort: true },
  ])('client threads: $threads, separate HTTP port: $hasHttpPort', async ({
    threads,
    hasHttpPort,
  }, { expect, onTestFinished }) => {
    const urlPair = async () => [
      `http://127.0.0.1:${await freePort()}`,
      `https://127.0.0.1:${await freePort()}`,
    ]
    const [client, peer, metrics] = [await urlPair(), await urlPair(), await urlPair()]
    const http = hasHttpPort ? await urlPair() : client
    const flags = [
      '--auto-tls',
      '--peer-auto-tls',
      '--enable-v2=true',
      `--client-threads=${threads}`,
    ]
    flags.push('--grpc-keepalive-interval=2s', '--grpc-keepalive-timeout=1s')
    flags.push(
      `--listen-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--listen-metrics-urls=${metrics}`,
    )
    if (hasHttpPort) flags.push(`--listen-client-http-urls=${http}`)
    const environment = { NODE_OPTIONS: `--require ${JSON.stringify(PRELOAD)}` }
    const cluster = new Cluster({
      name: 'connections',
      flags,
      adapt: async (plan) => ({ ...plan, environment }),
    })
    const opened: Socket[] = []
    onTestFinished(async () => {
      for (const socket of opened) socket.destroy()
      await cluster.destroy()
    })
    await cluster.startAll(['ours'])
    const pid = cluster.members[0]?.pid as number
    const call = async (path: string, method?: string, body?: string) =>
      (await httpCall(http[0] + path, method, body)).text
    const put = (key: string, value: string) =>
      call('/v3/kv/put', 'POST', JSON.stringify({ key: btoa(key), value: btoa(value) }))
    await expect.poll(() => call('/health'), { timeout: 60_000 }).toContain('true')
    // More than the kernel buffers for a client that does not read.
    for (let at = 0; at < 16; at++) await put(`large/${at}`, 'v'.repeat(250_000))
    await call('/v2/keys/large', 'PUT', `value=${'v'.repeat(1_000_000)}`)

    const open = async (url: string, onServerHello = (): unknown => undefined): Promise<Client> => {
      const tcp = connect({
        port: Number(new URL(url).port),
        host: '127.0.0.1',
        allowHalfOpen: true,
      })
      await once(
        tcp.on('error', () => undefined),
        'connect',
      )
      const socket: Socket = url.startsWith('https')
        ? connectTls({ socket: tcp, secureContext, rejectUnauthorized: false })
        : tcp
      opened.push(socket.once('keylog', onServerHello))
      if (socket !== tcp)
        await new Promise((resolve) => socket.on('secureConnect', resolve).on('error', resolve))
      return { tcp, socket }
    }
    const held = /^etcd_(server_memory_reserved_bytes|debugging_mvcc_watcher_total)\S* [^0].*/gm
    const holdings = async () => (await httpCall(`${metrics[0]}/metrics`)).text.match(held)
    // The server may not have closed the connection of the last call yet.
    await pause(1000)
    const idleSockets = await until('the sockets are counted', async () => socketCount(pid))

    const watchers: Socket[] = []
    for (const url of http) {
      for (const steps of Object.values(WATCHES)) {
        const { socket } = await open(url)
        socket.write(steps.join(''), 'latin1')
        await once(socket, 'data')
        watchers.push(socket)
      }
      if (!url.startsWith('https')) continue
      // The member finds the end of the handshake, a request and a reset all at once.
      const { tcp, socket } = await open(url, () => process.kill(pid, 'SIGSTOP'))
      await new Promise((resolve) => socket.write(LARGE_RANGE, resolve))
      await once(tcp.resetAndDestroy(), 'close')
      process.kill(pid, 'SIGCONT')
    }

    const handshake = { 'TLS handshake': [await clientHello()], ...ANY_PORT }
    const withoutTls = (urls: string[]) => urls.map((url) => url.replace('https', 'http'))
    const ports: [string[], Conversations][] = [[withoutTls(http), handshake]]
    if (hasHttpPort) ports.push([[...client, ...http], { ...ANY_PORT, HTTP2: [PREFACE] }])
    // Client threads serve HTTP/1.1 only over TLS, and only the main client port.
    else ports.push([client, HTTP2], [client.slice(threads), CLIENT_HTTP])
    if (threads === 0)
      ports.push(
        [metrics, ANY_PORT],
        [peer, { ...PEER_HTTP, ...HTTP2 }],
        [withoutTls(peer), handshake],
      )
    const run = async (url: string, conversations: Conversations): Promise<void> => {
      for (const [ending, end] of Object.entries(ENDINGS)) {
        for (const sent of stagesOf(conversations, ending)) {
          // The ending arrives with the last bytes, or after the member has acted on them.
          for (const delayMs of ending === 'silence' ? [0] : [0, 200]) {
            const connection = await open(url)
            connection.socket.write(sent, 'latin1')
            void pause(delayMs).then(() => end(connection))
          }
        }
      }
    }
    await Promise.all(
      ports.flatMap(([urls, conversations]) => urls.map((url) => run(url, conversations))),
    )
    await expect
      .poll(() => socketCount(pid), { timeout: 60_000, interval: 250 })
      .toBeLessThanOrEqual(idleSockets + watchers.length)

    // Idle watches have outlived all timeouts.
    expect(watchers.filter((socket) => !socket.readable)).toEqual([])
    for (const socket of watchers) socket.destroy()
    await expect.poll(() => socketCount(pid)).toBeLessThanOrEqual(idleSockets)
    await expect.poll(holdings).toBeNull()
  })
})
