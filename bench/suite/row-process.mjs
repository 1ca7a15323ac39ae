/** The child process that measures the row named by BENCH_ROW and sends the outcome to its parent. */
import { OURS } from '../lib/servers.mjs'
import { METRICS, ROWS } from './rows.mjs'

const { run, both, peer, metrics, labels } = ROWS.find(({ name }) => name === process.env.BENCH_ROW)

const measureServer = (kind) =>
  run(kind).catch((error) => {
    throw new Error(`${kind.name}: ${error.message}`)
  })

const rounded = (amount) => Number(amount.toPrecision(6))

async function measure() {
  const [theirs, ours] = await (both?.() ?? [await measureServer(peer), await measureServer(OURS)])
  return metrics.map((id) => {
    if (!Number.isFinite(theirs[id] + ours[id])) throw new Error(`no value for ${METRICS[id].name}`)
    return { ...METRICS[id], ...labels?.[id], etcd: rounded(theirs[id]), ours: rounded(ours[id]) }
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
