/** Compares the CPU time and memory of three members behind a real Kubernetes control plane, ours and etcd's. */
import { resolve } from 'node:path'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { comparisonCells, printTable } from '../lib/medians.mjs'
import { removeScratchOf } from '../lib/scratch.mjs'
import { anonymousBytes, cpuSeconds, OURS, PEER, sleep } from '../lib/servers.mjs'
import { withControlPlane } from './control-plane.mjs'
import { measureRollingRestarts } from './rolling-restarts.mjs'
import { prepareSteadyLoad } from './steady-load.mjs'
import { clear, WORKLOADS } from './workloads.mjs'

const STEADY_LOAD = 'Steady load'
const ROLLING_RESTARTS = 'Rolling restarts'
/** The members count as settled after a second in which they used less CPU time than this. */
const SETTLED_CPU_SECONDS = 0.15
const SETTLE_SECONDS_MAX = 60
const MEMORY_SAMPLE_MS = 100

const options = parseCommandLine({
  description:
    'Measures the CPU time and memory of three members behind kube-apiserver, during bursts and ' +
    'under a steady load, and the lists that fail during rolling restarts. Run `npm run build` first. ' +
    'Needs openssl, kube-apiserver, kube-controller-manager and kube-scheduler on the PATH.',
  options: {
    rounds: { type: 'number', default: 3, describe: 'runs of each server; reports the medians' },
    only: {
      type: 'string',
      default: '',
      describe: 'run only the workloads whose name matches this regular expression',
    },
    passes: {
      type: 'number',
      default: 3,
      describe: 'runs of the bursts on the same members; the last counts as warm',
    },
    minutes: { type: 'number', default: 5, describe: `duration of the workload "${STEADY_LOAD}"` },
    program: { type: 'string', default: OURS.command[0], describe: 'the program to measure' },
  },
})
const isSelected = (name) => new RegExp(options.only).test(name)
const kinds = [PEER, { ...OURS, command: [resolve(options.program)] }]
const bursts = WORKLOADS.filter(({ name }) => isSelected(name))

function fail(message) {
  process.stderr.write(`bench: ${message}\n`)
  process.exit(1)
}

const cpuSecondsOf = (pids) => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0)

async function settle(pids) {
  for (let second = 0; second < SETTLE_SECONDS_MAX; second++) {
    const before = cpuSecondsOf(pids)
    await sleep(1000)
    if (cpuSecondsOf(pids) - before < SETTLED_CPU_SECONDS) return
  }
}

async function measureBurst({ api, pids }, { run, isIdle, delayMs = 0 }) {
  await sleep(delayMs)
  const before = cpuSecondsOf(pids)
  await run(api)
  // Deferred work, such as flushes and compactions, counts towards the workload that caused it.
  if (!isIdle) await settle(pids)
  return cpuSecondsOf(pids) - before
}

/** Reports the first pass and the last. Only the first includes the idle periods. */
async function measureBursts(plane) {
  const result = {}
  for (const burst of bursts) result[`${burst.name} (CPU s)`] = await measureBurst(plane, burst)
  for (let pass = 1; pass < options.passes; pass++) {
    await clear(plane.api)
    await settle(plane.pids)
    for (const burst of bursts.filter(({ isIdle }) => !isIdle))
      result[`${burst.name}, warm (CPU s)`] = await measureBurst(plane, burst)
  }
  return result
}

async function measureSteadyLoad({ api, pids }) {
  const runMinute = await prepareSteadyLoad(api)
  await settle(pids)
  const atStart = cpuSecondsOf(pids)
  await runMinute(0)
  const afterFirstMinute = cpuSecondsOf(pids)
  for (let minute = 1; minute < options.minutes; minute++) await runMinute(minute)
  return {
    'First minute (CPU s)': afterFirstMinute - atStart,
    'Each later minute (CPU s)': (cpuSecondsOf(pids) - afterFirstMinute) / (options.minutes - 1),
  }
}

/** Returns the results of `measure`, and the memory that the members used meanwhile. */
async function measureWithMemory(measure, { api, pids }) {
  await settle(pids)
  const largestMegabytes = () => Math.max(...pids.map(anonymousBytes)) / 1e6
  let peakMegabytes = 0
  const sampler = setInterval(() => {
    peakMegabytes = Math.max(peakMegabytes, largestMegabytes())
  }, MEMORY_SAMPLE_MS)
  const result = await measure({ api, pids }).finally(() => clearInterval(sampler))
  const finalMegabytes = largestMegabytes()
  return {
    ...result,
    'Peak anonymous memory of the largest member (MB)': Math.max(peakMegabytes, finalMegabytes),
    'Anonymous memory of the largest member at the end (MB)': finalMegabytes,
  }
}

/** Runs `measure` on new members in every round, and prints one table. */
async function compare(title, measure) {
  const rounds = kinds.map(() => [])
  for (let round = 0; round < options.rounds; round++) {
    for (const [at, kind] of kinds.entries())
      rounds[at].push(await withControlPlane(kind, (plane) => measureWithMemory(measure, plane)))
  }
  const rows = Object.keys(rounds[0][0]).map((name) => {
    const [etcd, ours] = rounds.map((results) => results.map((result) => result[name]))
    return [name, ...comparisonCells(etcd, ours, name.endsWith('(MB)') ? 0 : 2)]
  })
  printTable([title, `etcd ${PEER.version}`, 'etcd-server', 'Ratio', 'Range'], rows)
}

/** Prints the counts of every round, because a median would hide a rare failure. */
async function compareRollingRestarts() {
  const rounds = kinds.map(() => [])
  for (let round = 0; round < options.rounds; round++) {
    for (const [at, kind] of kinds.entries())
      rounds[at].push(await withControlPlane(kind, measureRollingRestarts, { isUncached: true }))
  }
  const rows = Object.keys(rounds[0][0]).map((name) => [
    name,
    ...rounds.map((results) => results.map((result) => result[name]).join(', ')),
  ])
  printTable([ROLLING_RESTARTS, `etcd ${PEER.version}`, 'etcd-server'], rows)
}

process.on('exit', () => removeScratchOf(process.pid))
if (!Number.isInteger(options.minutes) || options.minutes < 2)
  fail('--minutes must be a whole number of at least 2')
if (!Number.isInteger(options.passes) || options.passes < 1)
  fail('--passes must be a whole number of at least 1')
if (bursts.length === 0 && !isSelected(STEADY_LOAD) && !isSelected(ROLLING_RESTARTS)) {
  const names = [...WORKLOADS.map(({ name }) => name), STEADY_LOAD, ROLLING_RESTARTS]
  fail(`no workload matches --only '${options.only}'. The workloads are:\n${names.join('\n')}`)
}
if (bursts.length > 0) await compare('Bursts', measureBursts)
if (isSelected(STEADY_LOAD)) await compare(STEADY_LOAD, measureSteadyLoad)
if (isSelected(ROLLING_RESTARTS)) await compareRollingRestarts()
