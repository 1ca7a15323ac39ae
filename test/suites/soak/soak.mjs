/**
 * Runs three members under a constant mixed load with TLS, authentication, compactions and backups,
 * and fails if memory, descriptors, disk use or latency grow, or if buffers retain more than a member
 * counts. The revision and the Raft index cross 2^32. m0 is left alone, m1 is paused until it needs a
 * snapshot, and m2 is restarted. Only m2 ever restarts, so the leaks of the others can accumulate.
 */
import { fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, openSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { median } from '../../../bench/lib/medians.mjs'
import { removeScratchOf, scratchFile } from '../../../bench/lib/scratch.mjs'
import { OURS, residentBytes, sleep, startCluster } from '../../../bench/lib/servers.mjs'
import { parseCommandLine } from '../../../tools/lib/command-line.mjs'
import { createAgedDirectory } from '../../support/aged-data.mjs'
import { measuredEnvironment, retainedBufferBytes } from '../../support/retained-buffers.mjs'
import {
  APP,
  connectTo,
  draw,
  enableAuth,
  httpsCall,
  METHODS,
  prepareLoad,
  ROOT,
  readStable,
  watchUntil,
} from './soak-load.mjs'
import { trendOf } from './trends.mjs'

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
const DISTURBANCE_MS = periodMs(72, 30_000)
const COLLECTION_MS = periodMs(120, 5000)
/** If the machine is too slow for the rate, further requests are skipped. */
const IN_FLIGHT_MAX = 200
const FAILED_SHARE_MAX = 0.02
const RECOVERY_MS_MAX = 180_000
const BOUNDARY = 2 ** 32
/** Both cross the boundary within about a minute. */
const AGE = { revision: BOUNDARY - 6000, index: BOUNDARY - 8000 }
/** In this time the load fills the leader's window of 512 appends, which a paused member still gets. */
const WINDOW_FILL_MS = 15_000
/** The writes that follow. The leader keeps 5,000 entries. */
const BURST = { writes: 7000, writers: 100 }

/**
 * What the buffers of m0 or m1 may retain after a collection: 22 MiB of this load in the Raft log,
 * 32 MiB in the value cache, and the pools of the WAL and the connections.
 */
const RETAINED_MIB_MAX = 80

/** How much the late median may exceed the early one. Disk use moves in steps of whole files. */
const LIMITS = {
  'memory of m0, MiB': { factor: 1.1, slack: 16 },
  'memory of m1, MiB': { factor: 1.1, slack: 32 },
  'memory of m2, MiB': { factor: 1.25, slack: 32 },
  'descriptors of m0': { factor: 1, slack: 10 },
  'descriptors of m1': { factor: 1, slack: 10 },
  'descriptors of m2': { factor: 1, slack: 10 },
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
  sharedTlsPort: true,
  peerTls: true,
  createData: (member) => createAgedDirectory(member, AGE),
  flags: [
    ...['--max-wals=2', '--max-snapshots=2', `--backup-dir=${backups}`, '--backup-retention=2'],
    ...[`--backup-interval=${BACKUP_MS}ms`, '--backup-log-interval=10s', '--enable-v2=true'],
    // Below the default, so that m1 gets snapshots instead of entries from the leader's WAL.
    '--snapshot-catchup-entries=4999',
  ],
})
const { members } = cluster
process.on('exit', () => {
  for (const { child } of members) child.kill('SIGKILL')
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
const urls = members.map(({ port }) => `https://127.0.0.1:${port}`)
await enableAuth(urls[0])
const clients = urls.map((url) => connectTo([url], ROOT))
const [client] = clients
const [app, lagging] = urls.slice(0, 2).map((url) => connectTo([url], APP))
const problems = []
const counts = {
  requests: 0,
  failed: 0,
  skipped: 0,
  compactions: 0,
  restarts: 0,
  pauses: 0,
  events: 0,
}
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

const reference = fork(join(import.meta.dirname, '../../../bench/lib/reference-server.mjs'), [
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

let isLagging = false
const kinds = {
  ...(await prepareLoad({ client: app, url: urls[0], urls })),
  laggingGet: [10, async () => isLagging || readStable(lagging)],
  fsync: [10, referenceCall('w')],
  roundTrip: [10, referenceCall('r')],
}
const endMs = performance.now() + seconds * 1000
const isRunning = () => performance.now() < endMs && problems.length === 0
const latencies = Object.fromEntries(Object.keys(kinds).map((name) => [name, []]))
const inFlight = new Set()

function onFailure(name, error) {
  counts.failed += 1
  const message = `${name}: ${error.message}`.slice(0, 100)
  failures.set(message, (failures.get(message) ?? 0) + 1)
}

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
      (error) => onFailure(name, error),
    )
    .finally(() => inFlight.delete(sent))
  inFlight.add(sent)
}

/** Calls `step` once per period until the end. With `isRandom`, the gaps are exponential. */
async function every(ms, step, isRandom = false) {
  let dueMs = performance.now()
  for (;;) {
    dueMs += isRandom ? -Math.log(1 - draw(2 ** 32) / 2 ** 32) * ms : ms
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

/** Restarts m2, alternating between graceful shutdowns and kills. */
async function restart() {
  const member = members[2]
  const [program, ...args] = member.child.spawnargs
  member.isStopping = true
  member.child.kill(counts.restarts % 2 === 0 ? 'SIGTERM' : 'SIGKILL')
  await once(member.child, 'exit')
  member.child = spawn(program, args, { stdio: ['ignore', 'ignore', stderr] })
  member.isStopping = false
  watchExit(member)
  counts.restarts += 1
  await untilServing(2)
}

const statusOf = (at) => clients[at].call(METHODS.status, {}, { timeoutMs: 30_000 })

/** Pauses m1 while the leader discards the entries that m1 needs next. */
async function forceSnapshot() {
  const { header, leader } = await statusOf(1)
  if (leader === header.memberId) {
    const targetID = (await statusOf(2)).header.memberId
    await clients[1].call(METHODS.moveLeader, { targetID }, { timeoutMs: 30_000 })
  }
  const put = { key: Buffer.from('burst') }
  let left = BURST.writes
  const write = async () => {
    while (left-- > 0) await app.call(METHODS.put, put, { timeoutMs: 30_000 })
  }
  isLagging = true
  members[1].child.kill('SIGSTOP')
  await sleep(WINDOW_FILL_MS)
  await Promise.allSettled(Array.from({ length: BURST.writers }, write))
  members[1].child.kill('SIGCONT')
  await untilServing(1)
  isLagging = false
}

/** One member at a time, so that the quorum stays. `checkHistory` notices pauses without effect. */
async function disturb() {
  // Here, because a paused member cannot respond.
  await measureBuffers(1)
  if (counts.pauses > 2 * counts.restarts) return restart()
  counts.pauses += 1
  await forceSnapshot().catch((error) => onFailure('pause', error))
}

const residentMib = () => members.map(({ child }) => orNaN(() => residentBytes(child.pid) / MIB))

function printMemory(when) {
  const sizes = residentMib().map((mib, at) => `${members[at].name} ${mib.toFixed(1)} MiB`)
  console.log(`memory at the ${when}: ${sizes.join(', ')}`)
}

const samples = []
function sample() {
  const open = members.map(({ child }) => orNaN(() => readdirSync(`/proc/${child.pid}/fd`).length))
  const disk = dataPaths.map((paths) => paths.reduce((sum, path) => sum + diskBytes(path), 0))
  const values = [
    ...residentMib(),
    ...open,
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

const retainedMib = [[], []]
async function measureBuffers(at) {
  try {
    retainedMib[at].push((await retainedBufferBytes(members[at].child.pid, reports)) / MIB)
  } catch ({ message }) {
    problems.push(`${members[at].name}: ${message}`)
  }
}

/** Keeps one watch stream open on m1 across its snapshots, unless a compaction ends it. */
async function watchLagging(signal) {
  const onEvents = ({ length }) => {
    counts.events += length
  }
  while (isRunning()) {
    await watchUntil(lagging, signal, onEvents).catch((error) => {
      if (isRunning()) onFailure('laggingWatch', error)
    })
    await sleep(1000)
  }
}

/** Checks that the run has tested what it is meant to. */
async function checkHistory() {
  const metrics = await httpsCall(`${urls[1]}/metrics`)
  const received = metrics.match(/(?<=^etcd_network_snapshot_receive_success\S* )\d+/gm) ?? []
  const snapshots = received.reduce((sum, count) => sum + Number(count), 0)
  const { header, raftIndex } = await statusOf(0)
  console.log(`snapshots received by m1: ${snapshots}, after ${counts.pauses} pauses`)
  console.log(`revision: ${header.revision}, Raft index: ${raftIndex}`)
  if (snapshots <= counts.pauses / 2) problems.push('m1 received too few snapshots')
  if (header.revision <= BOUNDARY || raftIndex <= BOUNDARY) problems.push('2^32 was not crossed')
  if (counts.events === 0) problems.push('the watch on m1 got no events')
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
  for (const [at, series] of retainedMib.entries()) {
    const [retained, { name }] = [median(series.slice(series.length / 2)), members[at]]
    const size = `${retained?.toFixed(1)} MiB, limit ${RETAINED_MIB_MAX} MiB`
    console.log(`buffers retained by ${name}: ${size}`)
    if (!(retained <= RETAINED_MIB_MAX)) problems.push(`${name} retains more than is counted`)
  }
  const totals = Object.entries({ ...counts, backups: backupFiles.size })
  console.log(totals.map(([name, count]) => `${name}: ${count}`).join(', '))
  for (const [message, count] of [...failures].slice(0, 10)) console.log(`${count} x ${message}`)
  if (counts.failed > counts.requests * FAILED_SHARE_MAX) problems.push('too many requests failed')
  if (backupFiles.size === 0) problems.push('no backup was written')
  if (counts.compactions === 0) problems.push('no compaction succeeded')
}

for (const member of members) watchExit(member)
printMemory('start')
const ending = new AbortController()
const watching = watchLagging(ending.signal)
await Promise.all([
  ...Object.entries(kinds).map(([name, [rate, request]]) =>
    every(1000 / rate, () => send(name, request), true),
  ),
  every(COMPACTION_MS, () => send('compact', compact)),
  every(DISTURBANCE_MS, disturb),
  every(SAMPLE_MS, sample),
  every(COLLECTION_MS, () => measureBuffers(0)),
])
printMemory('end')
ending.abort()
await Promise.all([watching, ...inFlight])
if (problems.length === 0) await compareHashes()
if (problems.length === 0) await checkHistory()
report()
for (const member of members) member.isStopping = true
await Promise.all([...clients, app, lagging].map((one) => one.close()))
reference.disconnect()
await cluster.stop({ remove: problems.length === 0 })
if (problems.length === 0) removeScratchOf(process.pid)
else {
  console.error(`FAILED: ${problems.join('; ')}`)
  console.error(`The samples, server log and data directories are in ${scratchFile('')}`)
  process.exitCode = 1
}
