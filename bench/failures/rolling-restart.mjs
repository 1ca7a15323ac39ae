/** The rolling restart of the failure benchmark: each member in turn shuts down and starts again. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { createCertificates, mutualTlsFlags } from '../lib/certificates.mjs'
import { compare } from '../lib/comparison.mjs'
import { buildGoProgram, withLoadGenerator } from '../lib/go-program.mjs'
import { scratchFile } from '../lib/scratch.mjs'
import { OURS, PEER, restartGracefully, sleep, startCluster } from '../lib/servers.mjs'

/** Puts of 8 KB per second. They fill the quota with history in about 40 s. */
const PUT_RATE = 200
const QUOTA_BYTES = 80e6
/** Long enough for compaction under pressure to begin. */
const WARM_UP = '35s'
const RETENTION = '10s'
/**
 * How long a member stays down in each pass. After the short downtime, it catches up from the Raft
 * log. After the long one, it needs a snapshot, which leaves a gap in its own WAL archive.
 */
const DOWN_MS = [1000, 7000]
const PAUSE_MS = 3000
const BACKUP_INTERVAL_MS = 20_000

const COMMON_FLAGS = [
  `--quota-backend-bytes=${QUOTA_BYTES}`,
  '--snapshot-count=200',
  '--snapshot-catchup-entries=1000',
]
/** etcd has neither backups nor compaction under pressure. */
const ETCD_FLAGS = [`--auto-compaction-retention=${RETENTION}`]
const ourFlags = (backups) => [
  `--pressure-compaction-retention=${RETENTION}`,
  `--backup-dir=${backups}`,
  `--backup-interval=${BACKUP_INTERVAL_MS}ms`,
  '--backup-log-interval=1s',
  // More than a trial saves, so that no revision of the trial may be missing.
  '--backup-retention=100',
]

const KINDS = {
  put: 'Failed puts',
  range: 'Failed lists by Range',
  rangeStream: 'Failed lists by RangeStream',
  snapshot: 'Failed snapshot downloads',
  lock: 'Failed lock and unlock pairs',
  alarmList: 'Failed alarm lists',
  watch: 'Failed watches, of their responses',
}
const METRICS = [
  ...Object.entries(KINDS).map(([field, title]) => ({ title, field, better: 'zero' })),
  { title: 'Longest watch gap (s)', field: 'watchGapSeconds', better: 'lower' },
  { title: 'Lost leases or locks', field: 'lostLeases', better: 'zero' },
  { title: 'Alarms', field: 'alarms', better: 'zero' },
  { title: 'Holes in the backups', field: 'holes', better: 'zero' },
]

/** The number of interruptions in the revisions that the backups can restore. */
function countHoles(backups) {
  const etcdutl = join(dirname(OURS.command[0]), 'etcdutl')
  const words = ['snapshot', 'list', backups, '--verify', '--write-out=json']
  const { timelines } = JSON.parse(execFileSync(etcdutl, words, { encoding: 'utf8' }))
  return timelines.flatMap(({ ranges }) => ranges).length - 1
}

async function measure(kind, generator, passes) {
  const hasBackups = kind.command !== PEER.command
  const backups = mkdtempSync(scratchFile(`backups-${process.pid}-`))
  const tls = createCertificates()
  const ownFlags = hasBackups ? ourFlags(backups) : ETCD_FLAGS
  const flags = [...mutualTlsFlags(tls), ...COMMON_FLAGS, ...ownFlags]
  const cluster = await startCluster(kind, 3, { flags, tls, peerTls: true })
  const endpoints = cluster.members.map(({ tlsPort }) => `https://127.0.0.1:${tlsPort}`)
  const settings = { endpoints, rate: PUT_RATE, 'warm-up': WARM_UP, ...tls }
  async function restartAll({ nextLine, sendLine }) {
    await nextLine()
    for (let pass = 0; pass < passes; pass++) {
      for (const member of cluster.members) {
        await restartGracefully(member, DOWN_MS[pass % DOWN_MS.length])
        await sleep(PAUSE_MS)
      }
    }
    sendLine()
    return JSON.parse(await nextLine())
  }
  try {
    const { kinds, alarms, ...result } = await withLoadGenerator(generator, settings, restartAll)
    // A member prunes its WAL archive after its next backup.
    if (hasBackups) await sleep(BACKUP_INTERVAL_MS + PAUSE_MS)
    await cluster.stop()
    for (const [name, { calls, failed }] of Object.entries(kinds))
      result[name] = `${failed} of ${calls}`
    const holes = hasBackups ? countHoles(backups) : undefined
    return { ...result, alarms: Object.keys(alarms).length, holes }
  } finally {
    await cluster.stop({ signal: 'SIGKILL' })
    rmSync(backups, { recursive: true })
  }
}

/** Prints the table. Each of `rounds` starts a new cluster, and restarts every member `passes` times. */
export function compareRollingRestarts(servers, { rounds, passes }) {
  const generator = buildGoProgram('failures/restart-client')
  const workload = {
    title: `Rolling restart, ${passes} of each member`,
    servers,
    metrics: METRICS,
    measure: (kind) => measure(kind, generator, passes),
  }
  return compare([workload], { rounds })
}
