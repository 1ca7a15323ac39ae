/** The peak memory of a member while its watchers, one per connection, receive one large deletion. */
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { field, putRequest, rangeRequest } from '../lib/grpc-frames.mjs'
import { openSession, unary } from '../lib/load.mjs'
import { RawStreams } from '../lib/raw-streams.mjs'
import { OURS, PEER, peakResidentBytes, sleep, startCluster } from '../lib/servers.mjs'

const values = parseCommandLine({
  description: 'Measures peak memory at 100 and 1,000 watchers. Run `npm run build` first.',
  options: {
    keys: { type: 'number', default: 40_000, describe: 'keys that are deleted' },
    ours: { type: 'boolean', default: false, describe: 'do not run etcd for comparison' },
  },
})
const MEBIBYTE = 1024 ** 2
/** A run ends here, so that the server does not exhaust the machine. */
const PEAK_MEBIBYTES_MAX = 2048
const KEYS_PER_TXN = 100
const range = rangeRequest('m/', { end: 'm0' })

async function fill(session) {
  for (let first = 0; first < values.keys; first += KEYS_PER_TXN) {
    const puts = Array.from({ length: Math.min(KEYS_PER_TXN, values.keys - first) }, (_, at) =>
      field(2, field(2, putRequest(`m/${String(first + at).padStart(38, '0')}`, ''))),
    )
    await unary(session, '/etcdserverpb.KV/Txn', Buffer.concat(puts))
  }
}

async function measure(kind, watcherCount) {
  const cluster = await startCluster(kind, 1)
  const peak = () => Math.round(peakResidentBytes(cluster.members[0].child.pid) / MEBIBYTE)
  const session = openSession(cluster.port)
  const watchers = []
  let failure
  /** Whether every watcher received `count` responses before the server took too much memory. */
  const receive = async (count) => {
    while (watchers.some((one) => one.count < count || one.isInMessage)) {
      failure ??= watchers.find((one) => one.failure)?.failure
      if (failure !== undefined) throw failure
      if (peak() > PEAK_MEBIBYTES_MAX) return false
      await sleep(10)
    }
    return true
  }
  try {
    await fill(session)
    while (watchers.length < watcherCount) watchers.push(new RawStreams(cluster.port))
    for (const one of watchers) one.open('/etcdserverpb.Watch/Watch', field(1, range))
    await receive(1)
    const before = peak()
    const startedMs = performance.now()
    unary(session, '/etcdserverpb.KV/DeleteRange', range).catch((error) => (failure = error))
    const isComplete = await receive(2)
    const end = `${isComplete ? 'delivered' : 'aborted'} after ${Math.round(performance.now() - startedMs)} ms`
    return `peak RSS ${peak()} MiB (${before} MiB before), ${end}`
  } finally {
    session.destroy()
    for (const one of watchers) one.close()
    await cluster.stop({ signal: 'SIGKILL' })
  }
}

for (const count of [100, 1000])
  for (const kind of values.ours ? [OURS] : [OURS, PEER])
    console.log(`${kind.name}, ${count} watchers: ${await measure(kind, count)}`)
