/** `npm run bench:stalls`. docs/reference/benchmarks.md describes the method. */
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { readFields } from '../lib/grpc-frames.mjs'
import { leaderPort } from '../lib/load.mjs'
import { OURS, startCluster } from '../lib/servers.mjs'
import { Client } from './client.mjs'
import { startProbe } from './probe.mjs'
import { GROUPS } from './rows.mjs'

const options = parseCommandLine({
  description:
    'Sends the most expensive requests to the leader, and reports the longest step of its main thread and its peak memory. Needs a build.',
  options: {
    keys: { type: 'number', default: 1_000_000, describe: 'v3 keys, and v2 keys' },
    leases: { type: 'number', default: 100_000, describe: 'leases' },
    watches: { type: 'number', default: 50_000, describe: 'watches' },
    users: { type: 'number', default: 1000, describe: 'users' },
    members: { type: 'number', default: 1, describe: 'members; use 3 to detect elections' },
    groups: { type: 'array', default: Object.keys(GROUPS), choices: Object.keys(GROUPS) },
    rows: {
      type: 'string',
      default: '',
      describe: 'a regular expression for the rows after the fill',
    },
    program: { type: 'string', default: OURS.command[0], describe: 'the build to measure' },
  },
})
const FLAGS = ['--unsafe-no-fsync', '--bcrypt-cost=4', '--quota-backend-bytes=8589934592']

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))

const print = (...cells) => process.stdout.write(`| ${cells.join(' | ')} |\n`)

const [RAFT_INDEX, RAFT_TERM] = [5, 6]
const status = async (client, field) =>
  readFields((await client.call('Maintenance/Status')).start).get(field)

async function measure({ client, probe }, title, request, count) {
  const first = count === 1 ? 0 : 1
  const send = () => Promise.all(Array.from({ length: count }, (_, at) => request(first + at)))
  const termBefore = await status(client, RAFT_TERM)
  const indexBefore = await status(client, RAFT_INDEX)
  const hasWritten = async () => (await status(client, RAFT_INDEX)) !== indexBefore
  const { result, seconds, stepMs, peakMebibytes } = await probe.during(send, hasWritten)
  const isReelected = (await status(client, RAFT_TERM)) !== termBefore
  const errors = result.flatMap((each) => each?.error ?? [])
  const failed = errors.length === 0 ? '' : `${errors.length}: ${errors[0]}`
  const marked = isReelected ? `${title} (election)` : title
  print(marked, count, stepMs.toFixed(0), seconds.toFixed(2), peakMebibytes.toFixed(0), failed)
}

async function runGroup(rowsOf) {
  const cluster = await startCluster({ ...OURS, command: [options.program] }, options.members, {
    flags: FLAGS,
  })
  process.once('exit', () => void cluster.stop({ signal: 'SIGKILL' }))
  const port = await leaderPort(cluster)
  const client = new Client(port)
  const probe = startProbe(cluster.members.find((member) => member.port === port))
  const term = () => status(client, RAFT_TERM)
  try {
    const termBefore = await term()
    for (const [at, [title, request, burst]] of rowsOf(client, options).entries()) {
      if (at > 0 && !new RegExp(options.rows).test(title)) continue
      await measure({ client, probe }, title, request, 1)
      if (burst !== undefined) await measure({ client, probe }, title, request, burst)
    }
    const exited = cluster.members.find(
      ({ child }) => (child.exitCode ?? child.signalCode) !== null,
    )
    if (exited !== undefined) throw new Error(`${exited.name} has exited`)
    return Number((await term()) - termBefore)
  } finally {
    client.close()
    await probe.stop()
    await cluster.stop({ signal: 'SIGKILL' })
  }
}

print('Request', 'At once', 'Longest step (ms)', 'Duration (s)', 'Peak RSS (MiB)', 'Failed')
print('---', '--:', '--:', '--:', '--:', '---')
let elections = 0
for (const name of options.groups) elections += await runGroup(GROUPS[name])
process.stdout.write(`\nElections: ${elections}\n`)
