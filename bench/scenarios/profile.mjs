/**
 * Where each microsecond of the main thread goes, for a put, a range and an event to each of 1,000 watchers, by gRPC, over
 * TLS and as JSON: a member under --cpu-prof and load, its own time by layer, or with `--by function` by function.
 * Run after a build: `node bench/scenarios/profile.mjs [--dist dist] [--requests 100000] [--connections 100] [--streams 10]
 * [--only gateway] [--by function] [--threads 2] [--short]`. `--threads` sets --client-threads. `--short` profiles nothing and
 * prints one line a load: the processor time of the program's main thread by the system's own clock, the median of five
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

/** wrk counts seconds instead of requests: it is started until there are enough. */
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
/** Requests of the other loads that take as long as a put with its events. */
const REQUESTS_A_PUT = 50
/**
 * Each put makes an event for each watcher; an event counts as a request. Making the watches does not count, and `--short`
 * takes off what the same puts cost without watchers.
 */
const events = (watchers) => async (work, count) => {
  const puts = Math.ceil(count / REQUESTS_A_PUT)
  const { begin: onWatching } = work
  const { cpuSpent } = await watchLoad({ ...work, watchers, puts, onWatching })
  const requests = puts * WATCHERS
  return { requests, cpuMicros: (cpuSpent * 1e6) / requests }
}

/** Lists of keys that `fill` makes; a tenth of the requests, with fewer at once, as each is a hundred times as large. */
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

/** The modules one by one instead of the bundle, so that a frame names its file. */
const daemon = {
  name: 'profiled',
  command: [
    process.execPath,
    ...['--cpu-prof', '--cpu-prof-interval=200', `--cpu-prof-dir=${profiles}`],
    '--input-type=module',
    '--eval',
    `const { main } = await import('${pathToFileURL(join(dist, 'app/daemon/etcd-main.js'))}'); main(process.argv.slice(1))`,
    '--',
  ],
  extra: OURS.extra,
}

/** The layer of a frame, which is the first two folders of our own code, or its function; else undefined. */
function placeOf({ url, functionName }) {
  const [, file] = url.split('/dist/')
  if (values.by === 'function') return file && `${file} ${functionName}`
  return file?.split('/').slice(0, -1).slice(0, 2).join('/')
}

/** Microseconds that the main thread of a process was on a processor. */
const mainThreadMicros = (pid) =>
  Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1000

/** A time on the clock that a profile is stamped with, in microseconds. */
const profileClock = () => Number(process.hrtime.bigint() / 1000n)

/**
 * Microseconds by place between two times: own code, and what Node and its packages do on its behalf. Background work (the
 * collector, turns of the event loop) has names of its own in brackets; idle time is left out.
 */
function byPlace({ nodes, samples, timeDeltas, startTime }, [from, until]) {
  const parents = new Map()
  for (const node of nodes) for (const child of node.children ?? []) parents.set(child, node)
  const labels = new Map()
  for (const node of nodes) {
    const { functionName } = node.callFrame
    let label = placeOf(node.callFrame)
    if (label === undefined) {
      let above = parents.get(node.id)
      while (above !== undefined && placeOf(above.callFrame) === undefined) {
        above = parents.get(above.id)
      }
      if (above !== undefined) label = `${placeOf(above.callFrame)}: ${native(node, parents)}`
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

/** What a frame of Node or a package does: writing to a socket or a file, or something else. */
function native({ id, callFrame }, parents) {
  if (!/^write|^writev/.test(callFrame.functionName)) return 'Node'
  const caller = parents.get(id)?.callFrame.url ?? ''
  return caller === 'node:fs' ? 'write to a file' : 'write to a socket'
}

/** Runs `work` on a new member that has had some of the load. */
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

/** A load with the time of the main thread for each request, and when it ran. */
async function timed(run, target, count) {
  const [pid] = target.pids
  let [from, before] = [0, 0]
  // A load that has to prepare something calls it again.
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
  // Each thread leaves one; that of the main thread has number 0.
  const file = readdirSync(profiles).find((one) => one.includes(`.${load.pid}.0.`))
  const micros = byPlace(JSON.parse(readFileSync(join(profiles, file), 'utf8')), load.window)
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
