/** The child process that measures the row named by BENCH_ROW and sends the outcome to its parent. */
import { compareRounds } from '../lib/medians.mjs'
import { OURS } from '../lib/servers.mjs'
import { roundCount } from './options.mjs'
import { METRICS, ROWS } from './rows.mjs'

const { run, both, peer, metrics, labels } = ROWS.find(({ name }) => name === process.env.BENCH_ROW)

const measureServer = (kind) =>
  run(kind).catch((error) => {
    throw new Error(`${kind.name}: ${error.message}`)
  })

const rounded = (amount) => Number(amount.toPrecision(6))

/** Returns etcd's results and ours, one for each round. */
async function alternate() {
  const [theirs, ours] = [[], []]
  for (let round = 0; round < roundCount; round++) {
    theirs.push(await measureServer(peer))
    ours.push(await measureServer(OURS))
  }
  return [theirs, ours]
}

async function measure() {
  const sides = await (both ?? alternate)()
  return metrics.map((id) => {
    const [theirs, ours] = sides.map((rounds) => rounds.map((result) => result[id]))
    if (![...theirs, ...ours].every(Number.isFinite))
      throw new Error(`no value for ${METRICS[id].name}`)
    const compared = Object.entries(compareRounds(theirs, ours, METRICS[id].better))
    const values = Object.fromEntries(compared.map(([name, amount]) => [name, rounded(amount)]))
    return { ...METRICS[id], ...labels?.[id], ...values }
  })
}

// If the parent dies, nothing else would stop the servers in this process group.
process.on('disconnect', () => process.kill(-process.pid, 'SIGKILL'))
process.send(
  await measure().then(
    (measurements) => ({ measurements }),
    (error) => ({ failure: String(error.message).split('\n')[0] }),
  ),
)
