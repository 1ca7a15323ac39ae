/** Times `etcdctl restore`. docs/reference/benchmarks.md describes the method. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { DIST_ARGUMENT, moduleLoader } from '../lib/built-modules.mjs'
import { printTable } from '../lib/medians.mjs'
import { OURS, PEER, startCluster } from '../lib/servers.mjs'

const options = parseCommandLine({
  description: 'Compares the restore of a deleted prefix with writing its keys. Needs a build.',
  options: {
    keys: { type: 'number', array: true, default: [100_000], describe: 'keys, for each round' },
    bytes: { type: 'number', default: 1024, describe: 'size of a value' },
    etcd: { type: 'boolean', default: false, describe: 'use etcd, or BENCH_PEER, as the server' },
  },
})
const ETCDCTL = resolve(import.meta.dirname, '../../bin/etcdctl')
const BATCH_KEYS = Math.max(1, Math.min(128, Math.floor(2 ** 20 / options.bytes)))
/** As many transactions as a restore keeps in flight. */
const CONCURRENCY = 6
const { connect } = await moduleLoader(DIST_ARGUMENT.default)('client/index.js')

async function secondsOf(work) {
  const startMs = performance.now()
  await work()
  return (performance.now() - startMs) / 1000
}

async function write(client, prefix, count, concurrency) {
  const value = Buffer.alloc(options.bytes, 'v')
  let next = 0
  const writer = async () => {
    while (next < count) {
      const length = Math.min(BATCH_KEYS, count - next)
      await client.txn({ do: Array.from({ length }, () => ({ put: prefix + next++, value })) })
    }
  }
  await Promise.all(Array.from({ length: concurrency }, writer))
}

/** Runs etcdctl, and resolves to its peak resident memory in MB. */
async function etcdctl(words) {
  const child = spawn(ETCDCTL, words, { stdio: ['ignore', 'ignore', 'inherit'] })
  let peak = 0
  const timer = setInterval(() => {
    const status = readFileSync(`/proc/${child.pid}/status`, 'utf8')
    peak = Math.max(peak, Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1000)
  }, 50)
  const [code] = await once(child, 'exit')
  clearInterval(timer)
  if (code !== 0) throw new Error(`etcdctl exited with ${code}`)
  return peak
}

async function round(count) {
  const flags = ['--quota-backend-bytes=8000000000']
  const cluster = await startCluster(options.etcd ? PEER : OURS, 1, { flags })
  const endpoint = `127.0.0.1:${cluster.port}`
  const client = connect({ endpoints: endpoint, timeoutMs: 60_000 })
  try {
    const sequential = await secondsOf(() => write(client, '/other/', count, 1))
    const concurrent = await secondsOf(() => write(client, '/app/', count, CONCURRENCY))
    const { revision } = await client.listWithRevision('/none')
    await client.delete({ prefix: '/app/' })
    const words = ['--endpoints', endpoint, 'restore', '/app/', '--prefix', '--rev', `${revision}`]
    let peak = 0
    const restore = await secondsOf(async () => {
      peak = await etcdctl(words)
    })
    if ((await client.count({ prefix: '/app/' })) !== count) throw new Error('keys are missing')
    const times = [sequential, concurrent, restore].map((seconds) => `${seconds.toFixed(1)} s`)
    return [`${count}`, ...times, (restore / concurrent).toFixed(1), `${Math.round(peak)} MB`]
  } finally {
    await client.close()
    await cluster.stop()
  }
}

const rows = []
for (const count of options.keys) rows.push(await round(count))
printTable(['Keys', 'Sequential writes', 'Concurrent writes', 'Restore', 'Ratio', 'Memory'], rows)
