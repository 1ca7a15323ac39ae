/** Compares the CPU time and memory of three members behind a real Kubernetes control plane, ours and etcd's. */
import { resolve } from 'node:path'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { comparisonCells, printTable } from '../lib/medians.mjs'
import { anonymousBytes, cpuSeconds, OURS, PEER, sleep } from '../lib/servers.mjs'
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
const MEMORY_SAMPLE_MS = 100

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
  const largestMegabytes = () => Math.max(...pids.map(anonymousBytes)) / 1e6
  let peakMegabytes = 0
  const sampler = setInterval(() => {
    peakMegabytes = Math.max(peakMegabytes, largestMegabytes())
  }, MEMORY_SAMPLE_MS)
  const result = {}
  try {
    for (const { name, run, isIdle, delayMs = 0 } of workloads) {
      await sleep(delayMs)
      const before = used()
      await run(api)
      if (!isIdle) await settle()
      result[`${name} (CPU s)`] = used() - before
    }
  } finally {
    clearInterval(sampler)
  }
  result['Peak anonymous memory of the largest member (MB)'] = peakMegabytes
  result['Anonymous memory of the largest member at the end (MB)'] = largestMegabytes()
  return result
}

const kinds = [PEER, { ...OURS, command: [resolve(options.program)] }]
const rounds = kinds.map(() => [])
for (let round = 0; round < options.rounds; round++) {
  for (const [at, kind] of kinds.entries()) rounds[at].push(await withControlPlane(kind, measure))
}

const rows = Object.keys(rounds[0][0]).map((name) => {
  const [etcd, ours] = rounds.map((results) => results.map((result) => result[name]))
  return [name, ...comparisonCells(etcd, ours, name.endsWith('(MB)') ? 0 : 2)]
})
printTable(['Workload', `etcd ${PEER.version}`, 'etcd-server', 'Ratio', 'Range'], rows)
