/** Compares the CPU time that three members use behind a real Kubernetes control plane, ours and etcd's. */
import { resolve } from 'node:path'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { medians } from '../lib/medians.mjs'
import { cpuSeconds, OURS, PEER, sleep } from '../lib/servers.mjs'
import { withControlPlane } from './control-plane.mjs'
import { WORKLOADS } from './workloads.mjs'

const options = parseCommandLine({
  description:
    'Measures the CPU time of three members behind kube-apiserver. Run `npm run build` first. ' +
    'Needs openssl, kube-apiserver, kube-controller-manager and kube-scheduler on the PATH.',
  options: {
    rounds: { type: 'number', default: 3, describe: 'runs of each server; reports the medians' },
    only: {
      type: 'string',
      default: '',
      describe: 'run only the workloads whose name matches this regular expression',
    },
    program: { type: 'string', default: OURS.command[0], describe: 'the program to measure' },
  },
})
const workloads = WORKLOADS.filter(({ name }) => new RegExp(options.only).test(name))

/** The members count as settled after a second in which they used less CPU time than this. */
const SETTLED_CPU_SECONDS = 0.15
const SETTLE_SECONDS_MAX = 60

async function measure({ api, pids }) {
  const used = () => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0)
  // Deferred work, such as flushes and compactions, counts towards the workload that caused it.
  async function settle() {
    for (let second = 0; second < SETTLE_SECONDS_MAX; second++) {
      const before = used()
      await sleep(1000)
      if (used() - before < SETTLED_CPU_SECONDS) return
    }
  }
  await settle()
  const result = {}
  for (const { name, run, isIdle } of workloads) {
    const before = used()
    await run(api)
    if (!isIdle) await settle()
    result[name] = used() - before
  }
  return result
}

const kinds = [{ ...OURS, command: [resolve(options.program)] }, PEER]
const rounds = kinds.map(() => [])
for (let round = 0; round < options.rounds; round++) {
  for (const [at, kind] of kinds.entries()) rounds[at].push(await withControlPlane(kind, measure))
}

const [ours, etcd] = rounds.map(medians)
process.stdout.write(
  `| CPU seconds | etcd-server | etcd ${PEER.version} | ratio |\n|---|---|---|---|\n`,
)
for (const { name } of workloads) {
  const cells = [ours[name], etcd[name], ours[name] / etcd[name]].map((value) => value.toFixed(2))
  process.stdout.write(`| ${name} | ${cells.join(' | ')} |\n`)
}
