/** `npm run bench:recovery`. docs/reference/benchmarks.md describes the method. */
import { once } from 'node:events'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { createCertificates, mutualTlsFlags } from '../lib/certificates.mjs'
import { COMPARISON_OPTIONS, compare, fail, serversOf } from '../lib/comparison.mjs'
import { buildGoProgram, withLoadGenerator } from '../lib/go-program.mjs'
import { leaderPort } from '../lib/load.mjs'
import { startCluster } from '../lib/servers.mjs'

const options = parseCommandLine({
  description:
    'Compares how soon many clients work again after a failure, with this server and with etcd. ' +
    'Needs a build, Go and openssl. BENCH_PEER names another program to compare with.',
  options: {
    ...COMPARISON_OPTIONS,
    victim: {
      type: 'string',
      default: 'follower',
      choices: ['follower', 'leader'],
      describe: 'the member to kill',
    },
    clients: { type: 'number', default: 1500, describe: 'clients, each with a lease and a watch' },
    listers: { type: 'number', default: 30, describe: 'clients that list 10 MB on reconnecting' },
    rate: { type: 'number', default: 150, describe: 'puts per second of all clients together' },
    ttl: { type: 'number', default: 15, describe: 'TTL of the leases, in seconds' },
    seconds: { type: 'number', default: 20, describe: 'least time to observe after the failure' },
  },
})
for (const name of ['clients', 'rate', 'ttl'])
  if (options[name] < 1) fail(`--${name} must be at least 1`)
if (options.seconds <= options.ttl)
  fail('--seconds must be more than --ttl, or no lease can expire')
const generator = buildGoProgram('recovery/load')

const METRICS = [
  { title: 'Until every client works again (s)', field: 'recoverySeconds', better: 'lower' },
  { title: 'Slowest health check (s)', field: 'healthSeconds', better: 'lower' },
  { title: 'p99 put latency of the other clients (ms)', field: 'putP99Ms', better: 'lower' },
  { title: 'Lost leases', field: 'lostLeases', better: 'zero' },
  { title: 'Unneeded elections', field: 'unneededElections', better: 'zero' },
]

const urlOf = ({ tlsPort }) => `https://127.0.0.1:${tlsPort}`
const isRunning = ({ child }) => child.exitCode === null && child.signalCode === null

async function kill({ child }) {
  if (child.kill('SIGKILL')) await once(child, 'exit')
}

/** Each failure returns the members that it killed, and the number of elections that it requires. */
async function killOne(cluster) {
  const leader = await leaderPort(cluster)
  const isLeader = options.victim === 'leader'
  const victim = cluster.members.find(({ port }) => (port === leader) === isLeader)
  await kill(victim)
  return { killed: [victim], neededElections: isLeader ? 1 : 0 }
}

async function restartAll({ members }) {
  await Promise.all(members.map(kill))
  for (const member of members) member.startAgain()
  return { killed: members, neededElections: 1 }
}

function runLoad(cluster, certificates, inject) {
  const { clients, listers, rate, ttl, seconds } = options
  const endpoints = cluster.members.map(urlOf)
  const health = cluster.members.map(({ httpsPort }) => `https://127.0.0.1:${httpsPort}`)
  const settings = { endpoints, health, clients, listers, rate, ttl, seconds, ...certificates }
  return withLoadGenerator(generator, settings, async ({ nextLine, sendLine }) => {
    await nextLine()
    const { killed, neededElections } = await inject(cluster)
    const running = cluster.members.filter(isRunning)
    sendLine(killed.map(urlOf))
    const { terms, ...result } = JSON.parse(await nextLine())
    if (!running.every(isRunning)) throw new Error('a member exited by itself')
    return { ...result, unneededElections: terms - neededElections }
  })
}

const workload = (title, inject) => ({
  title: `${title}, ${options.clients} clients`,
  servers: serversOf(options),
  metrics: METRICS,
  async measure(kind) {
    const certificates = createCertificates()
    const flags = mutualTlsFlags(certificates)
    // etcd logs a warning for each call whose client has left.
    const settings = { flags, tls: certificates, peerTls: true, stderr: 'ignore' }
    const cluster = await startCluster(kind, 3, settings)
    return runLoad(cluster, certificates, inject).finally(() => cluster.stop({ signal: 'SIGKILL' }))
  },
})

await compare(
  [workload(`Kill the ${options.victim}`, killOne), workload('Restart all members', restartAll)],
  options,
)
