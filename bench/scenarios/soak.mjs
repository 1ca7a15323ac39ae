/**
 * Runs three members under a constant mixed load with compactions, backups and restarts, and fails if
 * memory, descriptors, disk use or latency grow, or if buffers retain more than a member counts. The
 * first member is never restarted, so that its leaks can accumulate.
 */
import { fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, openSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { measuredEnvironment, retainedBufferBytes } from '../../test/support/retained-buffers.mjs'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { median } from '../lib/medians.mjs'
import {
  OURS,
  removeScratchOf,
  residentBytes,
  scratchFile,
  sleep,
  startCluster,
} from '../lib/servers.mjs'
import { connectTo, METHODS, prepareLoad } from '../lib/soak-load.mjs'
import { trendOf } from '../lib/trends.mjs'

const { seconds } = parseCommandLine({
  description: 'Checks that resource use and latency stay flat. Run `npm run build` first.',
  options: {
    seconds: {
      type: 'number',
      default: Number(process.env.SOAK_SECONDS ?? 7200),
      describe: 'duration; SOAK_SECONDS sets the default',
    },
  },
})
const MIB = 1024 ** 2
const periodMs = (count, msMin) => Math.max(msMin, Math.round((seconds * 1000) / count))
const SAMPLE_MS = periodMs(720, 1000)
const COMPACTION_MS = periodMs(240, 5000)
const BACKUP_MS = periodMs(48, 10_000)
const RESTART_MS = periodMs(24, 30_000)
const COLLECTION_MS = periodMs(120, 5000)
/** If the machine is too slow for the rate, further requests are skipped. */
const IN_FLIGHT_MAX = 200
const FAILED_SHARE_MAX = 0.02
const RECOVERY_MS_MAX = 180_000

/**
 * What the buffers of m0 may retain after a collection: 22 MiB of this load in the Raft log, 32 MiB
 * in the value cache, and the pools of the WAL and the connections.
 */
const RETAINED_MIB_MAX = 80

/** How much the late median may exceed the early one. Disk use moves in steps of whole files. */
const LIMITS = {
  'memory of m0, MiB': { factor: 1.1, slack: 16 },
  'memory of the others, MiB': { factor: 1.25, slack: 32 },
  'descriptors of m0': { factor: 1, slack: 10 },
  'descriptors of the others': { factor: 1, slack: 10 },
  'largest data directory, MiB': { factor: 1.1, slack: 128 },
  'backups, MiB': { factor: 1.25, slack: 64 },
  'put latency / bare fsync': { factor: 2, slack: 0 },
  'get latency / bare round trip': { factor: 2, slack: 0 },
}

const backups = scratchFile(`backups-${process.pid}`)
const serverLog = scratchFile('soak.log')
const samplesFile = scratchFile('soak.jsonl')
writeFileSync(samplesFile, '')
writeFileSync(serverLog, '')
const reports = scratchFile('retained-buffers')
Object.assign(process.env, measuredEnvironment(reports))
const stderr = openSync(serverLog, 'a')
const cluster = await startCluster(OURS, 3, {
  stderr,
  flags: [
    ...['--max-wals=2', '--max-snapshots=2', `--backup-dir=${backups}`, '--backup-retention=2'],
    ...[`--backup-interval=${BACKUP_MS}ms`, '--backup-log-interval=10s', '--enable-v2=true'],
  ],
})
const { members } = cluster
process.on('exit', () => {
  for (const { child } of members) child.kill('SIGKILL')
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
const urls = members.map(({ port }) => `http://127.0.0.1:${port}`)
const clients = urls.map((url) => connectTo([url]))
const [client] = clients
const problems = []
const counts = { requests: 0, failed: 0, skipped: 0, compactions: 0, restarts: 0 }
const failures = new Map()
const backupFiles = new Set()

/** NaN if the process or file has just disappeared. */
function orNaN(measure) {
  try {
    return measure()
  } catch {
    return Number.NaN
  }
}

function diskBytes(path) {
  const bytes = orNaN(() => {
    const status = statSync(path)
    if (!status.isDirectory()) return status.blocks * 512
    return readdirSync(path).reduce((sum, name) => sum + diskBytes(join(path, name)), 0)
  })
  return bytes || 0
}

// Listed only once: a member whose `member` directory is listed retains obsolete files for a copy.
const dataPaths = members.map(({ directory }) =>
  readdirSync(join(directory, 'member')).map((name) => join(directory, 'member', name)),
)

const reference = fork(join(import.meta.dirname, '../lib/reference-server.mjs'), [
  scratchFile(`reference-${process.pid}`),
])
const [referencePort] = await once(reference, 'message')
/** Returns a function that makes one round trip to the reference server. */
function referenceCall(byte) {
  const socket = connect({ port: referencePort, host: '127.0.0.1', noDelay: true }).unref()
  const waiting = []
  socket.on('data', (bytes) => {
    for (const resolve of waiting.splice(0, bytes.length)) resolve()
  })
  return () => new Promise((resolve) => waiting.push(resolve) && socket.write(byte))
}

const kinds = {
  ...(await prepareLoad({ client, url: urls[0], urls })),
  fsync: [10, referenceCall('w')],
  roundTrip: [10, referenceCall('r')],
}
const endMs = performance.now() + seconds * 1000
const isRunning = () => performance.now() < endMs && problems.length === 0
const latencies = Object.fromEntries(Object.keys(kinds).map((name) => [name, []]))
const inFlight = new Set()

function send(name, request) {
  if (inFlight.size >= IN_FLIGHT_MAX) {
    counts.skipped += 1
    return
  }
  counts.requests += 1
  const startedMs = performance.now()
  const sent = request()
    .then(
      () => latencies[name]?.push(performance.now() - startedMs),
      (error) => {
        counts.failed += 1
        const message = `${name}: ${error.message}`.slice(0, 100)
        failures.set(message, (failures.get(message) ?? 0) + 1)
      },
    )
    .finally(() => inFlight.delete(sent))
  inFlight.add(sent)
}

/** Calls `step` once per period until the end. With `isRandom`, the gaps are exponential. */
async function every(ms, step, isRandom = false) {
  let dueMs = performance.now()
  for (;;) {
    dueMs += isRandom ? -Math.log(1 - Math.random()) * ms : ms
    do await sleep(Math.max(0, Math.min(1000, dueMs - performance.now())))
    while (isRunning() && performance.now() < dueMs)
    if (!isRunning()) return
    await step()
  }
}

const currentRevision = async (at) =>
  (await at.call(METHODS.range, { key: Buffer.from('none') }, { timeoutMs: 5000 })).header.revision

async function untilServing(at) {
  for (const untilMs = performance.now() + RECOVERY_MS_MAX; performance.now() < untilMs; ) {
    if (await currentRevision(clients[at]).catch(() => false)) return
    await sleep(100)
  }
  problems.push(`${members[at].name} does not serve`)
}

let compactNext = 0
async function compact() {
  const revision = compactNext
  compactNext = await currentRevision(client)
  if (revision === 0) return
  await client.call(METHODS.compact, { revision }, { timeoutMs: 30_000 })
  counts.compactions += 1
}

function watchExit(member) {
  member.child.once('exit', (code, signal) => {
    if (!member.isStopping) problems.push(`${member.name} exited with ${code ?? signal}`)
  })
}

/** Restarts m1 and m2 in turn, alternating between graceful shutdowns and kills. */
async function restart() {
  const at = 1 + (counts.restarts % 2)
  const member = members[at]
  const [program, ...args] = member.child.spawnargs
  member.isStopping = true
  member.child.kill(counts.restarts % 4 < 2 ? 'SIGTERM' : 'SIGKILL')
  await once(member.child, 'exit')
  member.child = spawn(program, args, { stdio: ['ignore', 'ignore', stderr] })
  member.isStopping = false
  watchExit(member)
  counts.restarts += 1
  await untilServing(at)
}

const samples = []
function sample() {
  const memory = members.map(({ child }) => orNaN(() => residentBytes(child.pid) / MIB))
  const open = members.map(({ child }) => orNaN(() => readdirSync(`/proc/${child.pid}/fd`).length))
  const disk = dataPaths.map((paths) => paths.reduce((sum, path) => sum + diskBytes(path), 0))
  const values = [
    ...[memory[0], Math.max(...memory.slice(1)), open[0], Math.max(...open.slice(1))],
    ...[Math.max(...disk) / MIB, diskBytes(backups) / MIB],
    median(latencies.put) / median(latencies.fsync),
    median(latencies.get) / median(latencies.roundTrip),
  ]
  for (const list of Object.values(latencies)) list.length = 0
  for (const name of orNaN(() => readdirSync(backups, { recursive: true })) || []) {
    if (name.endsWith('.db')) backupFiles.add(name)
  }
  samples.push(Object.fromEntries(Object.keys(LIMITS).map((name, at) => [name, values[at]])))
  appendFileSync(samplesFile, `${JSON.stringify(samples.at(-1))}\n`)
}

const retainedMib = []
async function measureBuffers() {
  retainedMib.push((await retainedBufferBytes(members[0].child.pid, reports)) / MIB)
}

async function compareHashes() {
  for (const at of members.keys()) await untilServing(at)
  const revision = await currentRevision(client)
  for (const at of members.keys()) await untilServing(at)
  const hashes = await Promise.all(clients.map((one) => one.call(METHODS.hashKV, { revision })))
  if (new Set(hashes.map(({ hash }) => hash)).size > 1) problems.push('HashKV differs')
}

function report() {
  const rows = Object.entries(LIMITS).map(([name, limits]) => {
    const series = samples.map((one) => one[name])
    const { early, late, limit, isFlat } = trendOf(series, limits)
    if (!isFlat) problems.push(`not flat: ${name}`)
    const numbers = [early, late, limit].map((number) => number?.toFixed(1) ?? 'none')
    return [name, ...numbers, isFlat ? 'flat' : 'GROWS']
  })
  for (const [name, ...cells] of [['', 'early', 'late', 'limit', ''], ...rows]) {
    console.log(name.padEnd(30) + cells.map((cell) => cell.padStart(8)).join(''))
  }
  // The median ignores a backup or a snapshot transfer in flight.
  const retained = median(retainedMib.slice(retainedMib.length / 2))
  console.log(`buffers retained by m0: ${retained?.toFixed(1)} MiB, limit ${RETAINED_MIB_MAX} MiB`)
  if (!(retained <= RETAINED_MIB_MAX)) problems.push('buffers retain more than is counted')
  const totals = Object.entries({ ...counts, backups: backupFiles.size })
  console.log(totals.map(([name, count]) => `${name}: ${count}`).join(', '))
  for (const [message, count] of [...failures].slice(0, 10)) console.log(`${count} x ${message}`)
  if (counts.failed > counts.requests * FAILED_SHARE_MAX) problems.push('too many requests failed')
  if (backupFiles.size === 0) problems.push('no backup was written')
  if (counts.compactions === 0) problems.push('no compaction succeeded')
}

for (const member of members) watchExit(member)
await Promise.all([
  ...Object.entries(kinds).map(([name, [rate, request]]) =>
    every(1000 / rate, () => send(name, request), true),
  ),
  every(COMPACTION_MS, () => send('compact', compact)),
  every(RESTART_MS, restart),
  every(SAMPLE_MS, sample),
  every(COLLECTION_MS, () => measureBuffers().catch(({ message }) => problems.push(message))),
])
await Promise.all(inFlight)
if (problems.length === 0) await compareHashes()
report()
for (const member of members) member.isStopping = true
await Promise.all(clients.map((one) => one.close()))
reference.disconnect()
await cluster.stop({ remove: problems.length === 0 })
if (problems.length === 0) removeScratchOf(process.pid)
else {
  console.error(`FAILED: ${problems.join('; ')}`)
  console.error(`The samples, server log and data directories are in ${scratchFile('')}`)
  process.exitCode = 1
}
