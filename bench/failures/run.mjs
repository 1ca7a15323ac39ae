/** `npm run bench:failures`. docs/reference/benchmarks.md describes the method. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { buildGoProgram } from '../lib/go-program.mjs'
import { OURS, PEER, scratchFile } from '../lib/servers.mjs'
import { FAULTS } from './faults.mjs'

const TOOLS = ['unshare', 'nsenter', 'fsfreeze', 'fallocate', 'ip', 'nft', 'mkfs.ext4']
const COLUMNS = [
  { title: 'Affected requests (s)', field: 'affectedSeconds', digits: 1 },
  { title: 'Write gap (s)', field: 'putGapSeconds', digits: 1 },
  { title: 'Watch gap (s)', field: 'watchGapSeconds', digits: 1 },
  { title: 'Lost leases', field: 'lostLeases', digits: 0 },
]

const options = parseCommandLine({
  description:
    'Measures what a client sees when one of three members fails. Needs root, Go and a build.',
  usage: '[faults..]',
  positionals: {
    faults: {
      type: 'string',
      choices: Object.keys(FAULTS),
      default: Object.keys(FAULTS),
      defaultDescription: 'all',
      describe: 'the faults to inject, each into a new cluster',
    },
  },
  options: {
    seconds: { type: 'number', default: 20, describe: 'duration of each fault' },
    parallel: { type: 'number', default: 1, describe: 'clusters at a time, up to one per core' },
    etcd: { type: 'boolean', default: true, describe: 'also measure etcd; --no-etcd skips it' },
  },
})

const print = (line) => process.stdout.write(`${line}\n`)
const printRow = (cells) => print(`| ${cells.join(' | ')} |`)

function fail(message) {
  process.stderr.write(`bench: ${message}\n`)
  process.exit(1)
}

function startTrial({ fault, kind, number }, clientProgram) {
  const directory = scratchFile(`failures/${number}-${fault}-${kind.name}`)
  mkdirSync(directory, { recursive: true })
  const [program] = kind.command
  const settings = { fault, program, clientProgram, directory, seconds: options.seconds }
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

if (options.parallel < 1 || options.seconds < 1) fail('--parallel and --seconds must be at least 1')
if (process.getuid() !== 0) fail('network namespaces and loop devices need root')
const missing = TOOLS.filter((tool) => spawnSync(tool, ['-V']).error !== undefined)
if (missing.length > 0)
  fail(`${missing.join(', ')} not found: install util-linux, iproute2, nftables and e2fsprogs`)
if (options.etcd && !existsSync(PEER.command[0]))
  fail('no etcd to compare with: run test/external/etcd.sh .tmp/gobin 3.7, or use --no-etcd')
const clientProgram = buildGoProgram('failures/client')
rmSync(scratchFile('failures'), { recursive: true, force: true })

const kinds = options.etcd ? [PEER, OURS] : [OURS]
const queue = options.faults.flatMap((fault, at) =>
  kinds.map((kind) => ({ fault, kind, number: at + 1 })),
)
if (options.etcd) print(`Each cell shows etcd ${PEER.version} / etcd-server. Lower is better.\n`)
printRow(['Fault', ...COLUMNS.map(({ title }) => title)])
print(`|---|${'--:|'.repeat(COLUMNS.length)}`)
const results = []
for (const fault of options.faults) {
  while (results.length < kinds.length)
    results.push(...(await measure(queue.splice(0, options.parallel), clientProgram)))
  const row = results.splice(0, kinds.length)
  const cell = ({ field, digits }) =>
    row.map((result) => result?.[field].toFixed(digits) ?? 'failed').join(' / ')
  printRow([FAULTS[fault].title, ...COLUMNS.map(cell)])
}
