/** Times `etcdctl export` and `apply`. docs/reference/benchmarks.md describes the method. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, rmSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { DIST_ARGUMENT, moduleLoader } from '../lib/built-modules.mjs'
import { comparisonCells, printTable } from '../lib/medians.mjs'
import { scratchFile } from '../lib/scratch.mjs'
import { OURS, PEER, startCluster } from '../lib/servers.mjs'

const options = parseCommandLine({
  description: "Compares export with etcd's get, and apply with plain transactions. Needs a build.",
  options: {
    keys: { type: 'number', default: 100_000, describe: 'number of keys' },
    bytes: { type: 'number', default: 256, describe: 'size of a value' },
    rounds: { type: 'number', default: 5, describe: 'number of rounds' },
  },
})
const BATCH_KEYS = Math.max(1, Math.min(128, Math.floor(2 ** 20 / options.bytes)))
/** As many transactions as apply keeps in flight. */
const CONCURRENCY = 6
const FILE = scratchFile(`keys-${process.pid}.yaml`)
const { connect } = await moduleLoader(DIST_ARGUMENT.default)('client/index.js')

async function secondsOf(work) {
  const startMs = performance.now()
  await work()
  return (performance.now() - startMs) / 1000
}

/** Starts a member of this kind, and passes `work` what it can time there. */
async function withMember(kind, work) {
  const cluster = await startCluster(kind, 1)
  const endpoint = `127.0.0.1:${cluster.port}`
  const client = connect({ endpoints: endpoint, timeoutMs: 60_000 })
  const [server] = kind.command
  const program = resolve(dirname(server), basename(server).replace('etcd', 'etcdctl'))

  async function write(prefix, concurrency) {
    const value = Buffer.alloc(options.bytes, 'v')
    let next = 0
    const writer = async () => {
      while (next < options.keys) {
        const length = Math.min(BATCH_KEYS, options.keys - next)
        await client.txn({ do: Array.from({ length }, () => ({ put: prefix + next++, value })) })
      }
    }
    return secondsOf(() => Promise.all(Array.from({ length: concurrency }, writer)))
  }

  async function etcdctl(line, output = '/dev/null') {
    const words = [`--endpoints=${endpoint}`, '--command-timeout=10m', ...line]
    const file = openSync(output, 'w')
    return secondsOf(async () => {
      const [code] = await once(
        spawn(program, words, { stdio: ['ignore', file, 'inherit'] }),
        'exit',
      )
      if (code !== 0) throw new Error(`etcdctl exited with ${code}`)
    }).finally(() => closeSync(file))
  }

  try {
    return await work({ client, write, etcdctl })
  } finally {
    await client.close()
    await cluster.stop()
  }
}

const etcdRound = () =>
  withMember(PEER, async ({ write, etcdctl }) => {
    await write('/app/', CONCURRENCY)
    return { get: await etcdctl(['get', '/app/', '--prefix', '-w', 'json'], FILE) }
  })

const ourRound = () =>
  withMember(OURS, async ({ client, write, etcdctl }) => {
    const sequential = await write('/app/', 1)
    const exported = await etcdctl(['export', '/app/', '--prefix'], FILE)
    const concurrent = await write('/other/', CONCURRENCY)
    const apply = ['apply', FILE, '--prefix=/app/', '--dest-prefix=/new/', '--prune']
    const applied = await etcdctl(apply)
    if ((await client.count({ prefix: '/new/' })) !== options.keys)
      throw new Error('keys are missing')
    return { sequential, concurrent, exported, applied }
  })

const rounds = []
try {
  while (rounds.length < options.rounds)
    rounds.push({ ...(await etcdRound()), ...(await ourRound()) })
} finally {
  rmSync(FILE, { force: true })
}
const row = (title, ...names) => [
  title,
  ...comparisonCells(...names.map((name) => rounds.map((round) => round[name])), 2),
]
printTable(
  ['Command and baseline', 'Baseline, s', 'Command, s', 'Ratio', 'Range'],
  [
    row("`export`; etcd's `get -w json`", 'get', 'exported'),
    row('`apply`; sequential transactions', 'sequential', 'applied'),
    row('`apply`; concurrent transactions', 'concurrent', 'applied'),
  ],
)
