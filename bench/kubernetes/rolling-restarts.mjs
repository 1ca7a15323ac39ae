/** Large lists through an API server without a watch cache, while the members restart one at a time. */
import { randomBytes } from 'node:crypto'
import { restartGracefully, sleep } from '../lib/servers.mjs'
import { NAMESPACE, repeat } from './workloads.mjs'

const CONFIG_MAPS = 1000
const CONFIG_MAP_BYTES = 20_000
const LISTERS = 3
const ROLLING_RESTARTS = 10
/** The time between a member's recovery and the next restart. The API server reconnects meanwhile. */
const PAUSE_MS = 2000

const configMap = (number) => ({
  metadata: { name: `large-${number}` },
  data: { text: randomBytes(CONFIG_MAP_BYTES / 2).toString('hex') },
})

/** Returns the number of lists, and of those that failed or were incomplete. Prints each failure. */
export async function measureRollingRestarts({ api, members }) {
  const path = `${NAMESPACE}/configmaps`
  await repeat(CONFIG_MAPS, (number) => api('POST', path, configMap(number)))
  const counts = { Lists: 0, 'Failed lists': 0 }
  let isRunning = true
  async function list() {
    for (; isRunning; counts.Lists++) {
      try {
        const { length } = JSON.parse(await api('GET', path)).items
        if (length !== CONFIG_MAPS) throw new Error(`a list has ${length} ConfigMaps`)
      } catch (error) {
        counts['Failed lists']++
        process.stderr.write(`  ${error.message.trim()}\n`)
      }
    }
  }
  const listers = Array.from({ length: LISTERS }, list)
  try {
    for (let pass = 0; pass < ROLLING_RESTARTS; pass++) {
      for (const member of members) {
        await sleep(PAUSE_MS)
        await restartGracefully(member)
      }
    }
  } finally {
    isRunning = false
    await Promise.all(listers)
  }
  return counts
}
