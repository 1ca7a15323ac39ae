/**
 * The elapsed time of `etcdctl get`, ours and etcd's alternately, against one member of ours.
 * THEIRS names etcd's etcdctl; the default is /usr/bin/etcdctl.
 */
import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { median } from '../lib/medians.mjs'
import { OURS, startCluster } from '../lib/servers.mjs'

const { count } = parseCommandLine({
  description: 'Times `etcdctl get`, ours and that of etcd. Run `npm run build` first.',
  usage: '[count]',
  positionals: { count: { type: 'number', default: 30, describe: 'runs of each program' } },
})
const ours = resolve(import.meta.dirname, '../../bin/etcdctl')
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
  const [mine, etcd] = Object.values(took).map(median)
  for (const [name, all] of Object.entries(took)) {
    process.stdout.write(
      `${name}: ${median(all).toFixed(0)} ms, at best ${Math.min(...all).toFixed(0)} ms\n`,
    )
  }
  process.stdout.write(`ratio: ${(etcd / mine).toFixed(2)}\n`)
} finally {
  await cluster.stop()
}
