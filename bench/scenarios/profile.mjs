/**
 * Breaks down the main thread's CPU time per put, range and watch event, by layer or by function,
 * for gRPC, TLS and the JSON gateway. The member runs under --cpu-prof. With `--short` there is no
 * profile, and each workload prints the CPU time that the kernel reports, as the median of five
 * rounds. Needs h2load and wrk.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { DIST_ARGUMENT } from '../lib/built-modules.mjs'
import { putRequest, rangeRequest } from '../lib/grpc-frames.mjs'
import { fill, grpcLoad, httpLoad, leaderPort, watchLoad } from '../lib/load.mjs'
import { median } from '../lib/medians.mjs'
import { OURS, scratchFile, startCluster } from '../lib/servers.mjs'

const values = parseCommandLine({
  description: 'Profiles the main thread of a member under load. Run `npm run build` first.',
  options: {
    dist: DIST_ARGUMENT,
    requests: { type: 'number', default: 100_000, describe: 'requests per workload' },
    connections: { type: 'number', default: 100, describe: 'client connections' },
    streams: { type: 'number', default: 10, describe: 'concurrent requests per connection' },
    only: {
      type: 'string',
      default: '',
      describe: 'run only the workloads whose name contains this text',
    },
    by: { choices: ['layer', 'function'], default: 'layer', describe: 'how to group CPU time' },
    threads: { type: 'string', default: '0', describe: 'value of --client-threads' },
    short: {
      type: 'boolean',
      default: false,
      describe: 'print only total CPU time, without profiling',
    },
  },
})
const requests = values.requests
const WARM_UP_PUTS = 10_000
const SHORT_ROUNDS = 5
const dist = resolve(values.dist)
const profiles = scratchFile('profiles')
const clients = { connections: values.connections, streams: values.streams }
const key = Buffer.from('bench/key')

const value = Buffer.alloc(256, 120)

const grpc = (path, message) => (work, count) =>
  grpcLoad({ ...work, path, message, requests: count })

/** wrk runs for a time, not for a number of requests, so it is repeated until there are enough. */
const gateway = (path, fields) => async (work, count) => {
  const texts = Object.entries(fields).map(([name, bytes]) => [name, bytes.toString('base64')])
  const body = JSON.stringify(Object.fromEntries(texts))
  const script = `wrk.method = "POST"; wrk.body = '${body}'`
  let requests = 0
  let micros = 0
  while (requests < count) {
    const load = await httpLoad({ ...work, path, script, seconds: 2 })
    requests += load.requests
    micros += load.requests * load.cpuMicros
  }
  return { requests, cpuMicros: micros / requests }
}

const WATCHERS = 1000
/** A put with its events takes about as long as this many requests of the other workloads. */
const REQUESTS_A_PUT = 50
/**
 * Each put causes one event per watcher, and each event counts as a request. Creating the watches
 * is not measured, and `--short` subtracts the cost of the same puts without watchers.
 */
const events = (watchers) => async (work, count) => {
  const puts = Math.ceil(count / REQUESTS_A_PUT)
  const { begin: onWatching } = work
  const { cpuSpent } = await watchLoad({ ...work, watchers, puts, onWatching })
  const requests = puts * WATCHERS
  return { requests, cpuMicros: (cpuSpent * 1e6) / requests }
}

/**
 * Lists the keys written by `fill`. Uses a tenth of the requests and fewer connections, because
 * each response is a hundred times as large.
 */
const list = (options) => async (work, count) => {
  await fill({ port: work.port, keys: 10_000 })
  work.begin?.()
  const message = rangeRequest('bench/', { end: 'bench0', ...options })
  return grpcLoad({
    ...work,
    path: '/etcdserverpb.KV/Range',
    message,
    connections: 10,
    requests: count / 10,
  })
}

const put = grpc('/etcdserverpb.KV/Put', putRequest(key, value))
const range = grpc('/etcdserverpb.KV/Range', rangeRequest(key))

const LOADS = [
  { name: 'put', run: put },
  { name: 'range', run: range },
  { name: 'put over TLS', run: put, tls: true },
  { name: 'range over TLS', run: range, tls: true },
  { name: 'put at the leader of three', run: put, members: 3 },
  { name: 'the same, peers over TLS', run: put, members: 3, peerTls: true },
  { name: 'event', run: events(WATCHERS), less: events(0) },
  { name: 'page of 500 keys', run: list({ limit: 500, keysOnly: true }) },
  { name: 'list of 500 values', run: list({ limit: 500 }) },
  { name: 'gateway put', run: gateway('/v3/kv/put', { key, value }) },
  { name: 'gateway range', run: gateway('/v3/kv/range', { key }) },
]

/** Runs the compiled modules instead of the bundle, so that each stack frame names its file. */
const daemon = {
  name: 'profiled',
  command: [
    process.execPath,
    ...['--cpu-prof', '--cpu-prof-interval=200', `--cpu-prof-dir=${profiles}`],
    '--input-type=module',
    '--eval',
    `const { main } = await import('${pathToFileURL(join(dist, 'cmd/etcd/etcd-main.js'))}'); main(process.argv.slice(1))`,
    '--',
  ],
  extra: OURS.extra,
}

/**
 * The label of a frame in our own code: its first two directories, or its function. Undefined for
 * other frames.
 */
function labelOf({ url, functionName }) {
  const [, file] = url.split('/dist/')
  if (values.by === 'function') return file && `${file} ${functionName}`
  return file?.split('/').slice(0, -1).slice(0, 2).join('/')
}

/** CPU time of a process's main thread, µs. */
const mainThreadMicros = (pid) =>
  Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1000

/** The current time on the clock of CPU profiles, µs. */
const profileClock = () => Number(process.hrtime.bigint() / 1000n)

/**
 * CPU time by label within a time window, µs. Time in Node.js and packages is attributed to the
 * calling code. Garbage collection and the event loop have their own labels in parentheses. Idle
 * time is omitted.
 */
function timeByLabel({ nodes, samples, timeDeltas, startTime }, [from, until]) {
  const parents = new Map()
  for (const node of nodes) for (const child of node.children ?? []) parents.set(child, node)
  const labels = new Map()
  for (const node of nodes) {
    const { functionName } = node.callFrame
    let label = labelOf(node.callFrame)
    if (label === undefined) {
      let above = parents.get(node.id)
      while (above !== undefined && labelOf(above.callFrame) === undefined) {
        above = parents.get(above.id)
      }
      if (above !== undefined) label = `${labelOf(above.callFrame)}: ${native(node, parents)}`
      else label = functionName.startsWith('(') ? functionName : '(event loop)'
    }
    labels.set(node.id, label)
  }
  const micros = new Map()
  let now = startTime
  samples.forEach((id, at) => {
    now += timeDeltas[at]
    if (now < from || now > until) return
    const label = labels.get(id)
    micros.set(label, (micros.get(label) ?? 0) + timeDeltas[at])
  })
  micros.delete('(idle)')
  return micros
}

/** Classifies a frame of Node.js or a package: socket write, file write or other. */
function native({ id, callFrame }, parents) {
  if (!/^write|^writev/.test(callFrame.functionName)) return 'Node'
  const caller = parents.get(id)?.callFrame.url ?? ''
  return caller === 'node:fs' ? 'write to a file' : 'write to a socket'
}

/** Runs `work` on a new member after a warm-up. */
async function withWarmMember(kind, { run, tls = false, members = 1, peerTls = false }, work) {
  const flags = [`--client-threads=${values.threads}`]
  const cluster = await startCluster(kind, members, { tls, peerTls, flags })
  try {
    const port = await leaderPort(cluster)
    const { child } = cluster.members.find((member) => member.port === port)
    const target = { port, pids: [child.pid], tls, ...clients }
    await put(target, WARM_UP_PUTS)
    await run(target, WARM_UP_PUTS)
    return await work(target)
  } finally {
    await cluster.stop()
  }
}

/** Runs a load and adds the main thread's CPU time per request and the time window of the run. */
async function timed(run, target, count) {
  const [pid] = target.pids
  let [from, before] = [0, 0]
  // A workload with a setup phase calls this again after the setup.
  const begin = () => {
    from = profileClock()
    before = mainThreadMicros(pid)
  }
  begin()
  const load = await run({ ...target, begin }, count)
  const mainMicros = (mainThreadMicros(pid) - before) / load.requests
  return { ...load, pid, mainMicros, window: [from, profileClock()] }
}

async function printShort(asked) {
  const { name, run, less } = asked
  const [main, all] = [[], []]
  await withWarmMember(OURS, asked, async (target) => {
    for (let round = 0; round < SHORT_ROUNDS; round++) {
      const load = await timed(run, target, requests)
      const other = less && (await timed(less, target, requests))
      main.push(load.mainMicros - (other?.mainMicros ?? 0))
      all.push(load.cpuMicros - (other?.cpuMicros ?? 0))
    }
  })
  const [mainText, allText] = [main, all].map((micros) => median(micros).toFixed(2))
  process.stdout.write(`${name}: main thread ${mainText} µs, process ${allText} µs\n`)
}

async function printProfile(asked) {
  const { name, run } = asked
  rmSync(profiles, { recursive: true, force: true })
  mkdirSync(profiles, { recursive: true })
  const load = await withWarmMember(daemon, asked, (target) => timed(run, target, requests))
  // Each thread writes a profile; the main thread's has number 0.
  const file = readdirSync(profiles).find((one) => one.includes(`.${load.pid}.0.`))
  const micros = timeByLabel(JSON.parse(readFileSync(join(profiles, file), 'utf8')), load.window)
  const rows = [...micros].map(([label, sum]) => [label, sum / load.requests])
  rows.sort(([, a], [, b]) => b - a)
  const total = rows.reduce((sum, [, amount]) => sum + amount, 0)
  process.stdout.write(`\n${name}: ${load.cpuMicros.toFixed(1)} µs CPU, profiled\n\n`)
  process.stdout.write('| where | µs |\n|---|---|\n')
  for (const [label, amount] of rows) {
    if (amount >= 0.1) process.stdout.write(`| ${label} | ${amount.toFixed(1)} |\n`)
  }
  process.stdout.write(`| main thread | ${total.toFixed(1)} |\n`)
}

const print = values.short ? printShort : printProfile
for (const load of LOADS) if (load.name.includes(values.only)) await print(load)
