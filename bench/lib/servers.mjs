/** Starts and stops the servers under test, ours and etcd, in the same way. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { delimiter, join, resolve } from 'node:path'
import { scratchFile } from './scratch.mjs'
import { checkGoTlsParameters } from './tls-parameters.mjs'

const root = resolve(import.meta.dirname, '../..')

/** Debian's etcd 3.4, which still has the v2 API. */
const V2_PROGRAM = '/usr/bin/etcd'

const directories = [join(root, '.tmp', 'gobin'), ...(process.env.PATH ?? '').split(delimiter)]

/**
 * The newest etcd that test/suites/external/etcd.sh built, in .tmp/gobin or on the PATH. BENCH_PEER names
 * another program, such as an earlier version of ours.
 */
const newest = ['3.7', '3.6', '3.5']
  .flatMap((version) => directories.map((directory) => resolve(directory, `etcd-${version}`)))
  .find(existsSync)

function peer(program) {
  const outputOf = (word) => {
    const { stdout, stderr } = spawnSync(program, [word], { encoding: 'utf8' })
    return `${stdout}${stderr}`
  }
  return {
    name: 'etcd',
    version: /Version: (\S+)/.exec(outputOf('--version'))?.[1] ?? '',
    command: [program],
    extra: [
      ...(outputOf('--help').includes('--enable-v2') ? ['--enable-v2=true'] : []),
      '--logger=zap',
      // At lower levels, etcd logs its own shutdown as an error.
      '--log-level=fatal',
    ],
  }
}
export const PEER = peer(process.env.BENCH_PEER ?? newest ?? V2_PROGRAM)
export const V2_PEER = peer(V2_PROGRAM)
export const OURS = {
  name: 'ours',
  command: [join(root, 'bin', 'etcd')],
  extra: ['--log-level=error'],
}

/** This checkout with two client threads. */
export const OURS_WITH_THREADS = { ...OURS, extra: [...OURS.extra, '--client-threads=2'] }

/** The kernel may offer a port again before its server has bound it. */
const offeredPorts = new Set()

export async function freePort() {
  const server = createServer()
  await new Promise((done) => server.listen(0, '127.0.0.1', done))
  const { port } = server.address()
  await new Promise((done) => server.close(done))
  if (offeredPorts.has(port)) return freePort()
  offeredPorts.add(port)
  return port
}

export const sleep = (ms) => new Promise((done) => setTimeout(done, ms))

/** Generous, because a start with ten million keys can take minutes on a busy machine. */
const HEALTHY_MS_MAX = 600_000

/** Resolves when `/health` succeeds, and rejects if the process exits first. */
export async function untilHealthy({ httpPort, child }) {
  const untilMs = performance.now() + HEALTHY_MS_MAX
  while (performance.now() < untilMs) {
    if (child.exitCode !== null) throw new Error(`the server exited with ${child.exitCode}`)
    const ok = await fetch(`http://127.0.0.1:${httpPort}/health`)
      .then(async (answer) => answer.ok && (await answer.text()).includes('true'))
      .catch(() => false)
    if (ok) return
    await sleep(10)
  }
  throw new Error(`the server did not become healthy within ${HEALTHY_MS_MAX / 1000} s`)
}

/** The URLs of a member's client ports: `grpc` for --listen-client-urls, and `http` if it has its own. */
function clientUrlsOf(ports, { sharedTlsPort }) {
  const urls = (plain, secure) => [
    `http://127.0.0.1:${plain}`,
    ...(secure === undefined ? [] : [`https://127.0.0.1:${secure}`]),
  ]
  return {
    grpc: urls(ports.client, sharedTlsPort ? ports.client : ports.tls),
    http: ports.http === undefined ? [] : urls(ports.http, ports.https),
  }
}

/**
 * Starts a cluster and returns the ports, processes and data directories of its members.
 *
 * With `tls`, each member also has a `tlsPort`, whose certificate `flags` must name. `tls` has the
 * paths `ca`, `cert` and `key` that a client needs. HTTP then moves to `httpPort` and `httpsPort`,
 * because etcd serves gRPC on a slow path if a TLS port has both; `kind.isOnePort` prevents that.
 * With `sharedTlsPort` instead, the one client port accepts both plain connections and TLS.
 *
 * `createData` is called for each member before any starts. A member's `startAgain` replaces its
 * `child` after that has exited.
 *
 * `join` adds a single member to a running cluster. It receives the member's peer URL, and resolves
 * with the other members in the syntax of --initial-cluster.
 */
export async function startCluster(kind, count, options = {}) {
  const { keepData = false, data, createData, flags = [], stderr = 'inherit' } = options
  const { tls, sharedTlsPort = false, peerTls = false } = options
  const hasHttpPorts = tls !== undefined && !kind.isOnePort
  const names = Array.from({ length: count }, (_, at) => `${options.join ? 'added' : 'm'}${at}`)
  const ports = await Promise.all(
    names.map(async () => ({
      client: await freePort(),
      peer: await freePort(),
      tls: tls === undefined ? undefined : await freePort(),
      http: hasHttpPorts ? await freePort() : undefined,
      https: hasHttpPorts ? await freePort() : undefined,
    })),
  )
  const peerUrl = (at) => `${peerTls ? 'https' : 'http'}://127.0.0.1:${ports[at].peer}`
  const others = options.join ? [await options.join(peerUrl(0))] : []
  const cluster = [...others, ...names.map((name, at) => `${name}=${peerUrl(at)}`)].join(',')
  const directoryOf = (at) =>
    data ?? scratchFile(`${kind.name}-${process.pid}-port${ports[at].client}`)
  for (const [at, name] of names.entries()) {
    const directory = directoryOf(at)
    if (!keepData) rmSync(directory, { recursive: true, force: true })
    await createData?.({ directory, name, peerUrl: peerUrl(at), cluster })
  }
  const startedMs = performance.now()
  const members = names.map((name, at) => {
    const directory = directoryOf(at)
    const urls = clientUrlsOf(ports[at], options)
    const words = [
      ...kind.command.slice(1),
      `--name=${name}`,
      `--data-dir=${directory}`,
      `--listen-client-urls=${urls.grpc}`,
      ...(hasHttpPorts ? [`--listen-client-http-urls=${urls.http}`] : []),
      ...(sharedTlsPort ? ['--auto-tls'] : []),
      ...(peerTls ? ['--peer-auto-tls'] : []),
      `--advertise-client-urls=${urls.grpc[0]}`,
      `--listen-peer-urls=${peerUrl(at)}`,
      `--initial-advertise-peer-urls=${peerUrl(at)}`,
      `--initial-cluster=${cluster}`,
      ...(options.join ? ['--initial-cluster-state=existing'] : []),
      ...kind.extra,
      ...flags,
    ]
    const start = () => spawn(kind.command[0], words, { stdio: ['ignore', 'ignore', stderr] })
    const member = {
      name,
      child: start(),
      directory,
      peerUrl: peerUrl(at),
      port: ports[at].client,
      tlsPort: ports[at].tls,
      httpPort: ports[at].http ?? ports[at].client,
      httpsPort: ports[at].https ?? ports[at].tls,
      startAgain() {
        member.child = start()
      },
    }
    return member
  })
  try {
    for (const member of members) await untilHealthy(member)
    if (tls !== undefined) await checkGoTlsParameters(members[0].tlsPort, tls)
  } catch (error) {
    for (const { child } of members) child.kill('SIGKILL')
    throw error
  }
  return {
    members,
    port: members[0].port,
    readyMs: performance.now() - startedMs,
    async stop({ remove = true, signal = 'SIGTERM' } = {}) {
      for (const { child } of members) child.kill(signal)
      for (const { child } of members) {
        const stopped = new Promise((done) => child.once('exit', done))
        if (child.exitCode === null && child.signalCode === null) {
          const timer = setTimeout(() => child.kill('SIGKILL'), 10_000)
          await stopped
          clearTimeout(timer)
        }
      }
      if (remove)
        for (const { directory } of members) rmSync(directory, { recursive: true, force: true })
    },
  }
}

/** Shuts a member down gracefully, starts it again after `downMs`, and waits until it is healthy. */
export async function restartGracefully(member, downMs = 0) {
  if (!member.child.kill('SIGTERM')) throw new Error(`${member.name} exited by itself`)
  await once(member.child, 'exit')
  await sleep(downMs)
  member.startAgain()
  await untilHealthy(member)
}

function memoryBytes(pid, name) {
  const line = new RegExp(`${name}:\\s+(\\d+) kB`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))
  return Number(line?.[1] ?? 0) * 1024
}

/** Resident bytes of a process. */
export const residentBytes = (pid) => memoryBytes(pid, 'VmRSS')

/** Resident bytes without mapped files, such as the program and etcd's backend. */
export const anonymousBytes = (pid) => memoryBytes(pid, 'RssAnon')

/** Positions of the user time in a stat file, after the program's name. The system time follows. */
const [OWN_TIME, CHILDREN_TIME] = [11, 13]

function cpuSecondsIn(directory, at = OWN_TIME) {
  const fields = readFileSync(`${directory}/stat`, 'utf8').split(') ')[1].split(' ')
  return (Number(fields[at]) + Number(fields[at + 1])) / 100
}

/** Seconds of CPU time that the children of this process had used when they exited. */
export const exitedChildrenCpuSeconds = () => cpuSecondsIn('/proc/self', CHILDREN_TIME)

/** Seconds of CPU time that all threads of a process have used. */
export const cpuSeconds = (pid) => cpuSecondsIn(`/proc/${pid}`)

/** Seconds of CPU time that the main thread of a process has used. */
export const mainThreadCpuSeconds = (pid) => cpuSecondsIn(`/proc/${pid}/task/${pid}`)
