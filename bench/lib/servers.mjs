/** Starts and stops the servers under test, ours and etcd, in the same way. */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { delimiter, join, resolve } from 'node:path'
import { scratchFile } from './scratch.mjs'

const root = resolve(import.meta.dirname, '../..')

/** Debian's etcd 3.4, which still has the v2 API. */
const V2_PROGRAM = '/usr/bin/etcd'

const directories = [join(root, '.tmp', 'gobin'), ...(process.env.PATH ?? '').split(delimiter)]

/**
 * The newest etcd that test/external/etcd.sh built, in .tmp/gobin or on the PATH. BENCH_PEER names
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

/** Generous, because a start can take ten times as long on a busy machine. */
const HEALTHY_MS_MAX = 60_000

async function untilHealthy(port, child) {
  const untilMs = performance.now() + HEALTHY_MS_MAX
  while (performance.now() < untilMs) {
    if (child.exitCode !== null) throw new Error(`the server exited with ${child.exitCode}`)
    const ok = await fetch(`http://127.0.0.1:${port}/health`)
      .then(async (answer) => answer.ok && (await answer.text()).includes('true'))
      .catch(() => false)
    if (ok) return
    await sleep(10)
  }
  throw new Error(`the server did not become healthy within ${HEALTHY_MS_MAX / 1000} s`)
}

/**
 * Starts a cluster and returns the ports, processes and data directories of its members. With
 * `tls`, the client port accepts both TLS and plain connections. With `tlsPort`, each member has a
 * second client port for TLS alone, whose certificate `flags` must name. `createData` is called for
 * each member before any starts. A member's `startAgain` replaces its `child` after that has exited.
 */
export async function startCluster(kind, count, options = {}) {
  const { keepData = false, data, createData, flags = [], stderr = 'inherit' } = options
  const { tls = false, tlsPort = false, peerTls = false } = options
  const names = Array.from({ length: count }, (_, at) => `m${at}`)
  const ports = await Promise.all(
    names.map(async () => ({
      client: await freePort(),
      peer: await freePort(),
      tls: tlsPort ? await freePort() : undefined,
    })),
  )
  const peerUrl = (at) => `${peerTls ? 'https' : 'http'}://127.0.0.1:${ports[at].peer}`
  const cluster = names.map((name, at) => `${name}=${peerUrl(at)}`).join(',')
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
    const client = `http://127.0.0.1:${ports[at].client}`
    const peer = peerUrl(at)
    const clientUrls = [client]
    if (tls) clientUrls.push(client.replace('http:', 'https:'))
    if (tlsPort) clientUrls.push(`https://127.0.0.1:${ports[at].tls}`)
    const start = () =>
      spawn(
        kind.command[0],
        [
          ...kind.command.slice(1),
          '--name',
          name,
          '--data-dir',
          directory,
          '--listen-client-urls',
          clientUrls.join(','),
          ...(tls ? ['--auto-tls'] : []),
          ...(peerTls ? ['--peer-auto-tls'] : []),
          '--advertise-client-urls',
          client,
          '--listen-peer-urls',
          peer,
          '--initial-advertise-peer-urls',
          peer,
          '--initial-cluster',
          cluster,
          ...kind.extra,
          ...flags,
        ],
        { stdio: ['ignore', 'ignore', stderr] },
      )
    const member = {
      name,
      child: start(),
      directory,
      port: ports[at].client,
      tlsPort: ports[at].tls,
      startAgain() {
        member.child = start()
      },
    }
    return member
  })
  try {
    for (const member of members) await untilHealthy(member.port, member.child)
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

function memoryBytes(pid, name) {
  const line = new RegExp(`${name}:\\s+(\\d+) kB`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))
  return Number(line?.[1] ?? 0) * 1024
}

/** Resident bytes of a process. */
export const residentBytes = (pid) => memoryBytes(pid, 'VmRSS')

/** Resident bytes without mapped files, such as the program and etcd's backend. */
export const anonymousBytes = (pid) => memoryBytes(pid, 'RssAnon')

/** Seconds of CPU a process has used. */
export function cpuSeconds(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ')
  return (Number(fields[11]) + Number(fields[12])) / 100
}
