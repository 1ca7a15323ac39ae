/** Backups of a large store: what they take, and what they cost a member's clients meanwhile. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, rmSync } from 'node:fs'
import { putRequest } from './grpc-frames.mjs'
import { fill, openSession, unary } from './load.mjs'
import { medians } from './medians.mjs'
import { residentBytes, scratchFile, sleep, startCluster } from './servers.mjs'

/** The same client on both sides: Debian's, which both versions of the protocol are in. */
const ETCDCTL = '/usr/bin/etcdctl'
/** Between two looks at the memory of a member, ms. */
const LOOK_MS = 20

/** Runs a command to its end; resolves to the milliseconds that it took. */
async function timed(command, words) {
  const startedMs = performance.now()
  const env = { ...process.env, ETCDCTL_API: '3' }
  const child = spawn(command, words, { env, stdio: ['ignore', 'ignore', 'pipe'] })
  let said = ''
  child.stderr.on('data', (text) => (said += text))
  const [code] = await once(child, 'exit')
  if (code !== 0)
    throw new Error(`${command} ended with ${code}: ${said.trim().split('\n').at(-1)}`)
  return performance.now() - startedMs
}

const savedWith = (port, path) =>
  timed(ETCDCTL, ['--endpoints', `http://127.0.0.1:${port}`, 'snapshot', 'save', path])

/** Puts by one client in turn until `isOver`; resolves to the 99th percentile of their times, ms. */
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

/** How long the client puts before the first save: Node compiles meanwhile what such a client needs. */
const WARM_UP_MS = 10_000
const SAVES = 5

/**
 * `snapshot save` on each side in turn: the medians of what a save takes, of the puts of a client
 * meanwhile, and of the memory that it takes beside the store.
 */
export async function savesInTurns(kinds, keys) {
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
    for (let turn = 0; turn < SAVES; turn++)
      for (const side of sides) side.saves.push(await saveLoad(side, path))
  } finally {
    for (const { cluster } of sides) await cluster.stop()
    rmSync(path, { force: true })
  }
  return sides.map(({ saves }) => medians(saves))
}

async function saveLoad({ cluster, bytesBefore }, path) {
  const [{ child }] = cluster.members
  let [most, isOver] = [bytesBefore, false]
  const looks = setInterval(() => (most = Math.max(most, residentBytes(child.pid))), LOOK_MS)
  const puts = putsMeanwhile(cluster.port, () => isOver)
  const milliseconds = await savedWith(cluster.port, path).finally(() => (isOver = true))
  const p99Ms = await puts
  clearInterval(looks)
  return { milliseconds, p99Ms, megabytes: Math.max(1, (most - bytesBefore) / 1e6) }
}

/** `snapshot restore` by the side's own tool, and a start on what it made. */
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
    // The ports are others than those in the directory: a member alone does not mind.
    const again = await startCluster(kind, 1, { keepData: true, data })
    await again.stop()
    return { milliseconds, startMs: again.readyMs }
  } finally {
    rmSync(path, { force: true })
    rmSync(data, { recursive: true, force: true })
  }
}
