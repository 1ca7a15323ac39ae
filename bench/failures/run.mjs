/** `npm run bench:failures`. docs/reference/benchmarks.md describes the method. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { fail, serversOf } from '../lib/comparison.mjs'
import { buildGoProgram } from '../lib/go-program.mjs'
import { scratchFile } from '../lib/scratch.mjs'
import { OURS, PEER } from '../lib/servers.mjs'
import { CLIENTS, PYTHON } from './clients.mjs'
import { FAULTS } from './faults.mjs'
import { compareRollingRestarts } from './rolling-restart.mjs'

const ROLLING_RESTART = 'rolling-restart'
const SCENARIOS = [...Object.keys(FAULTS), ROLLING_RESTART]
const TOOLS = ['unshare', 'nsenter', 'fsfreeze', 'fallocate', 'ip', 'nft', 'mkfs.ext4']
/** By this time after a fault, a member with the default timeouts has detected it. */
const DETECTION_SECONDS = 3

const options = parseCommandLine({
  description:
    'Measures what a client sees when members of a cluster fail or restart. Needs Go and a ' +
    `build. ${ROLLING_RESTART} needs openssl, and the faults need root.`,
  usage: '[faults..]',
  positionals: {
    faults: {
      type: 'string',
      choices: SCENARIOS,
      default: SCENARIOS,
      defaultDescription: 'all',
      describe: 'the faults to inject, each into a new cluster',
    },
  },
  options: {
    clients: {
      type: 'string',
      default: Object.keys(CLIENTS).join(','),
      describe: 'the clients, which run at the same time, separated by commas',
    },
    rate: { type: 'number', default: 1000, describe: 'most calls per second of the 200 workers' },
    seconds: { type: 'number', default: 20, describe: 'duration of a fault of one member' },
    baseline: { type: 'string', describe: 'also measure this program, such as an earlier release' },
    parallel: {
      type: 'number',
      default: 1,
      describe: 'clusters at a time, up to one per two cores',
    },
    passes: {
      type: 'number',
      default: 4,
      describe: `restarts of each member in ${ROLLING_RESTART}`,
    },
    rounds: { type: 'number', default: 3, describe: `trials of each server in ${ROLLING_RESTART}` },
    threads: {
      type: 'boolean',
      default: false,
      describe: `also measure client threads in ${ROLLING_RESTART}`,
    },
    etcd: { type: 'boolean', default: true, describe: 'also measure etcd; --no-etcd skips it' },
  },
})

const print = (line) => process.stdout.write(`${line}\n`)
const printRow = (cells) => print(`| ${cells.join(' | ')} |`)

function startTrial({ fault, kind, number }, clientProgram) {
  const directory = scratchFile(`failures/${number}-${fault}-${kind.name}`)
  mkdirSync(directory, { recursive: true })
  const [program] = kind.command
  const { seconds, rate } = options
  const load = { clients, clientProgram, rate, seconds, detectionSeconds: DETECTION_SECONDS }
  const settings = { fault, program, directory, ...load }
  const script = join(import.meta.dirname, 'trial.mjs')
  const words = ['--net', '--mount', process.execPath, script, JSON.stringify(settings)]
  const child = spawn('unshare', words, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
  const exited = once(child, 'exit').then(([code]) => {
    if (code === 0) return []
    process.stderr.write(`bench: a trial failed; its server logs are in ${directory}\n`)
    process.exitCode = 1
    return []
  })
  /** Resolves with undefined if the trial exits first. */
  const nextMessage = async () => (await Promise.race([once(child, 'message'), exited]))[0]
  return { child, exited, nextMessage }
}

/** Runs the trials in lockstep, so that no cluster starts or stops while another is measured. */
async function measure(batch, clientProgram) {
  const trials = batch.map((trial) => startTrial(trial, clientProgram))
  await Promise.all(trials.map(({ nextMessage }) => nextMessage()))
  for (const { child } of trials) if (child.connected) child.send('start')
  const results = await Promise.all(trials.map(({ nextMessage }) => nextMessage()))
  for (const { child } of trials) child.kill()
  await Promise.all(trials.map(({ exited }) => exited))
  return results
}

const clients = options.clients.split(',')
const unknown = clients.find((name) => !Object.hasOwn(CLIENTS, name))
if (unknown !== undefined)
  fail(`unknown client "${unknown}": choose from ${Object.keys(CLIENTS).join(', ')}`)
if (options.parallel < 1 || options.rate < 1) fail('--parallel and --rate must be at least 1')
if (options.seconds <= DETECTION_SECONDS) fail(`--seconds must be more than ${DETECTION_SECONDS}`)
if (options.baseline !== undefined && !existsSync(options.baseline))
  fail(`--baseline ${options.baseline} does not exist`)
if (options.etcd && !existsSync(PEER.command[0]))
  fail('no etcd to compare with: run test/suites/external/etcd.sh .tmp/gobin 3.7, or use --no-etcd')

async function compareFaults(faults) {
  if (clients.includes('python') && spawnSync(PYTHON, ['-c', 'import grpc']).status !== 0)
    fail(`${PYTHON} cannot import grpc: install python3-grpcio, set PYTHON, or use --clients`)
  if (process.getuid() !== 0) fail('network namespaces and loop devices need root')
  const missing = TOOLS.filter((tool) => spawnSync(tool, ['-V']).error !== undefined)
  if (missing.length > 0)
    fail(`${missing.join(', ')} not found: install util-linux, iproute2, nftables and e2fsprogs`)
  const clientProgram = buildGoProgram('failures/client')
  rmSync(scratchFile('failures'), { recursive: true, force: true })

  const kinds = [
    ...(options.etcd ? [{ ...PEER, title: `etcd ${PEER.version}` }] : []),
    ...(options.baseline === undefined
      ? []
      : [{ name: 'baseline', title: basename(options.baseline), command: [options.baseline] }]),
    { ...OURS, title: 'etcd-server' },
  ]
  const queue = faults.flatMap((fault, at) =>
    kinds.map((kind) => ({ fault, kind, number: at + 1 })),
  )
  const results = []
  for (let at = 0; at < queue.length; at += options.parallel) {
    process.stderr.write(`bench: trial ${at + 1} of ${queue.length}\n`)
    results.push(...(await measure(queue.slice(at, at + options.parallel), clientProgram)))
  }

  print(`Each cell shows ${kinds.map(({ title }) => title).join(' / ')}.`)
  for (const client of clients) {
    const { title, columns } = CLIENTS[client]
    print(`\n${title}:\n`)
    printRow(['Fault', ...Object.keys(columns)])
    print(`|---|${'--:|'.repeat(Object.keys(columns).length)}`)
    for (const [at, fault] of faults.entries()) {
      const row = results.slice(at * kinds.length, (at + 1) * kinds.length)
      const cell = (format) => row.map((result) => (result ? format(result[client]) : 'failed'))
      printRow([FAULTS[fault].title, ...Object.values(columns).map((one) => cell(one).join(' / '))])
    }
  }
}

const faults = options.faults.filter((name) => name !== ROLLING_RESTART)
if (faults.length > 0) await compareFaults(faults)
if (options.faults.includes(ROLLING_RESTART))
  await compareRollingRestarts(serversOf(options).slice(options.etcd ? 0 : 1), options)
