/**
 * Benchmarks of snapshot save and restore with a large backend, including the effect on clients.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, rmSync } from 'node:fs'
import { putRequest } from './grpc-frames.mjs'
import { fill, openSession, unary } from './load.mjs'
import { scratchFile } from './scratch.mjs'
import { residentBytes, sleep, startCluster } from './servers.mjs'

/** Debian's etcdctl is the client for both servers. */
const ETCDCTL = '/usr/bin/etcdctl'
/** Interval between samples of a member's RSS, ms. */
const SAMPLE_MS = 20

/** Runs a command and resolves to its duration, ms. */
async function timed(command, words) {
  const startedMs = performance.now()
  const env = { ...process.env, ETCDCTL_API: '3' }
  const child = spawn(command, words, { env, stdio: ['ignore', 'ignore', 'pipe'] })
  let stderr = ''
  child.stderr.on('data', (text) => (stderr += text))
  const [code] = await once(child, 'exit')
  if (code !== 0)
    throw new Error(`${command} exited with ${code}: ${stderr.trim().split('\n').at(-1)}`)
  return performance.now() - startedMs
}

const savedWith = (port, path) =>
  timed(ETCDCTL, ['--endpoints', `http://127.0.0.1:${port}`, 'snapshot', 'save', path])

/** Sends sequential puts until `isOver()`. Resolves to their p99 latency, ms. */
async function putsMeanwhile(port, isOver) {
  const session = openSession(port)
  const message = putRequest(Buffer.from('bench/key'), Buffer.alloc(256, 120))
  const times = []
  while (!isOver()) {
    const startedMs = performance.now()
    await unary(session, '/etcdserverpb.KV/Put', message)
    times.push(performance.now() - startedMs)
  }
  session.destroy()
  return times.sort((a, b) => a - b)[Math.floor(times.length * 0.99)]
}

/** How long the client sends puts before the first save, so that V8 has optimized that path. */
const WARM_UP_MS = 10_000
const SAVES = 5

/**
 * Runs `snapshot save` on each server alternately. Returns each save's duration, the p99
 * latency of concurrent puts, and the additional memory.
 */
export async function alternatingSaves(kinds, keys) {
  const path = scratchFile(`${process.pid}.db`)
  const sides = []
  try {
    for (const kind of kinds) {
      const cluster = await startCluster(kind, 1)
      const side = { cluster, saves: [], bytesBefore: 0 }
      sides.push(side)
      await fill({ port: cluster.port, keys })
      const endMs = performance.now() + WARM_UP_MS
      await putsMeanwhile(cluster.port, () => performance.now() > endMs)
      await sleep(3000)
      side.bytesBefore = residentBytes(cluster.members[0].child.pid)
    }
    for (let round = 0; round < SAVES; round++)
      for (const side of sides) side.saves.push(await saveLoad(side, path))
  } finally {
    for (const { cluster } of sides) await cluster.stop()
    rmSync(path, { force: true })
  }
  return sides.map(({ saves }) => saves)
}

async function saveLoad({ cluster, bytesBefore }, path) {
  const [{ child }] = cluster.members
  let [peakBytes, isOver] = [bytesBefore, false]
  const sampler = setInterval(
    () => (peakBytes = Math.max(peakBytes, residentBytes(child.pid))),
    SAMPLE_MS,
  )
  const puts = putsMeanwhile(cluster.port, () => isOver)
  const milliseconds = await savedWith(cluster.port, path).finally(() => (isOver = true))
  const p99Ms = await puts
  clearInterval(sampler)
  return { milliseconds, p99Ms, megabytes: Math.max(1, (peakBytes - bytesBefore) / 1e6) }
}

/**
 * Times `snapshot restore` with the server's own etcdutl, and a start on the restored directory.
 */
export async function restoreLoad(kind, keys) {
  const cluster = await startCluster(kind, 1)
  const path = scratchFile(`${kind.name}-${process.pid}.db`)
  const data = scratchFile(`${kind.name}-${process.pid}-restored`)
  try {
    await fill({ port: cluster.port, keys })
    await savedWith(cluster.port, path)
  } finally {
    await cluster.stop()
  }
  try {
    const own = kind.command[0].replace(/etcd(-[\d.]+)?$/, 'etcdutl$1')
    const command = existsSync(own) ? own : ETCDCTL
    const words = ['snapshot', 'restore', path, '--data-dir', data, '--name', 'm0']
    const peer = 'http://127.0.0.1:2380'
    const member = ['--initial-cluster', `m0=${peer}`, '--initial-advertise-peer-urls', peer]
    const milliseconds = await timed(command, [...words, ...member])
    // The ports differ from those in the data directory, which a single member tolerates.
    const again = await startCluster(kind, 1, { keepData: true, data })
    await again.stop()
    return { milliseconds, startMs: again.readyMs }
  } finally {
    rmSync(path, { force: true })
    rmSync(data, { recursive: true, force: true })
  }
}
