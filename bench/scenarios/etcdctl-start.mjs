/**
 * How long `etcdctl get` takes from its start to its end, ours and etcd's in turns, against one member of ours.
 * `node bench/scenarios/etcdctl-start.mjs [COUNT]` — THEIRS names etcd's program, /usr/bin/etcdctl unless set.
 */
import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { OURS, startCluster } from '../lib/servers.mjs'

const count = Number(process.argv[2] ?? 30)
const ours = resolve(import.meta.dirname, '../..', 'bin', 'etcdctl')
const theirs = process.env.THEIRS ?? '/usr/bin/etcdctl'

const cluster = await startCluster(OURS, 1)
const env = {
  ...process.env,
  ETCDCTL_API: '3',
  ETCDCTL_ENDPOINTS: `127.0.0.1:${cluster.port}`,
}

/** Milliseconds of one run. */
function run(program, words) {
  const startedMs = performance.now()
  const { status, stderr } = spawnSync(program, words, { env })
  if (status !== 0) throw new Error(`${program}: ${stderr}`)
  return performance.now() - startedMs
}

const middle = (numbers) => numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)]

try {
  const rows = {
    'etcdctl get, ours': [ours, ['get', 'a']],
    'etcdctl get, etcd': [theirs, ['get', 'a']],
    'node alone': [process.execPath, ['-e', '0']],
  }
  const took = Object.fromEntries(Object.keys(rows).map((name) => [name, []]))
  for (let at = 0; at < count; at++) {
    for (const [name, [program, words]] of Object.entries(rows)) {
      took[name].push(run(program, words))
    }
  }
  const [mine, etcd] = Object.values(took).map(middle)
  for (const [name, all] of Object.entries(took)) {
    process.stdout.write(
      `${name}: ${middle(all).toFixed(0)} ms, at best ${Math.min(...all).toFixed(0)} ms\n`,
    )
  }
  process.stdout.write(`ratio: ${(etcd / mine).toFixed(2)}\n`)
} finally {
  await cluster.stop()
}
