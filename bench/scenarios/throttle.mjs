/**
 * The effect of `etcdctl clients throttle` on a client that lists in a tight loop, and on the
 * latency of another client. etcd cannot throttle, so its last row repeats the load.
 */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { isMainThread, Worker, workerData } from 'node:worker_threads'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { field, readFields } from '../lib/grpc-frames.mjs'
import { signIn } from '../lib/load.mjs'
import { printTable } from '../lib/medians.mjs'
import { OURS, PEER, sleep, startCluster } from '../lib/servers.mjs'
import { Client, inParallel } from '../stalls/client.mjs'

const VALUE = Buffer.alloc(1000)
/** The time that the throttle has to take effect, from the start of the command. */
const SETTLE_MS = 2000
const PROBE_PAUSE_MS = 2

/** Runs in its own thread, so that it cannot delay the probe. */
function listForever({ port, token, loops, counter }) {
  const client = Object.assign(new Client(port), { token })
  return inParallel(Infinity, loops, async () => {
    const result = await client.call('KV/Range', field(1, 'bench/'), field(2, 'bench0'))
    Atomics.add(counter, 0, 1)
    return result
  })
}

/** The lists per second, and the median and p99 latency of another client's gets. */
async function measure(probe, counter, seconds) {
  const [startedMs, listsBefore] = [performance.now(), Atomics.load(counter, 0)]
  const latencies = []
  while (performance.now() - startedMs < seconds * 1000) {
    const sentMs = performance.now()
    const { error } = await probe.call('KV/Range', field(1, 'bench/0'))
    if (error !== undefined) throw new Error(error)
    latencies.push(performance.now() - sentMs)
    await sleep(PROBE_PAUSE_MS)
  }
  const rate = (1000 * (Atomics.load(counter, 0) - listsBefore)) / (performance.now() - startedMs)
  latencies.sort((a, b) => a - b)
  return [rate, ...[0.5, 0.99].map((share) => latencies[Math.floor(share * latencies.length)])]
}

async function phasesOf(kind, { keys, loops, rate, seconds }) {
  const cluster = await startCluster(kind, 1, { stderr: 'ignore' })
  const [{ port }] = cluster.members
  const probe = new Client(port)
  const counter = new Int32Array(new SharedArrayBuffer(4))
  let lister
  try {
    await inParallel(keys, 64, (at) =>
      probe.call('KV/Put', field(1, `bench/${at}`), field(2, VALUE)),
    )
    const token = await signIn(port)
    const etcdctl = (...words) =>
      promisify(execFile)(join(dirname(OURS.command[0]), 'etcdctl'), [
        ...[`--endpoints=127.0.0.1:${port}`, '--user=root:root'],
        ...words,
      ])
    const login = await probe.call('Auth/Authenticate', field(1, 'root'), field(2, 'root'))
    probe.token = String(readFields(login.start).get(2))
    await measure(probe, counter, 1)
    const phases = [await measure(probe, counter, seconds)]
    lister = new Worker(new URL(import.meta.url), { workerData: { port, token, loops, counter } })
    await once(lister, 'online')
    await sleep(SETTLE_MS)
    phases.push(await measure(probe, counter, seconds))
    const words = ['clients', 'throttle', 'user', 'user', `--calls-per-second=${rate}`]
    const throttled = kind === OURS && etcdctl(...words)
    await sleep(SETTLE_MS)
    phases.push(await measure(probe, counter, seconds))
    await throttled
    return phases
  } finally {
    await lister?.terminate()
    probe.close()
    await cluster.stop()
  }
}

async function compare() {
  const options = parseCommandLine({
    description: 'Throttles a client that lists in a loop. Run `npm run build` first.',
    options: {
      keys: { type: 'number', default: 1000, describe: 'keys of 1 kB in each list' },
      loops: { type: 'number', default: 16, describe: 'concurrent lists' },
      rate: { type: 'number', default: 2, describe: 'the limit, in calls per second' },
      seconds: { type: 'number', default: 10, describe: 'length of each phase' },
    },
  })
  const [etcd, ours] = [await phasesOf(PEER, options), await phasesOf(OURS, options)]
  const columns = ['Lists/s', 'Median get (ms)', 'p99 get (ms)']
  const cells = (phase) => phase.map((amount) => amount.toFixed(2))
  printTable(
    ['Phase', ...columns, ...columns.map((column) => `etcd: ${column}`), 'p99 ratio'],
    ['No lists', 'Lists in a loop', `2 s after a throttle to ${options.rate}/s`].map(
      (title, at) => [title, ...cells([...ours[at], ...etcd[at], etcd[at][2] / ours[at][2]])],
    ),
  )
}

await (isMainThread ? compare() : listForever(workerData))
