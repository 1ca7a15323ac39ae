// Goal: our server log has the lines of etcd 3.5 that operators search for, with the same fields.
// Method: run the same events on two members of each kind, and compare level, message and field
// names.
import { expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import type { MemberKind } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

/** The messages that must appear, apart from ids and addresses. */
const MESSAGES = [
  'starting an etcd server',
  'starting etcd server',
  'set initial cluster version',
  'ready to serve client requests',
  'enabled backend quota',
  'alarm raised',
  'alarm disarmed',
  '/health error',
  'serving /health false due to an alarm',
  'simple token is not cryptographically signed',
  'compact tree index',
  'finished scheduled compaction',
  'apply request took too long',
  'raft.node: ID elected leader ID at term N',
  'raft.node: ID lost leader ID at term N',
  'peer became active',
  'peer became inactive (message send to peer failed)',
  'prober detected unhealthy status',
] as const

/** Fields that only one side has: our own version, and settings that etcd logs from 3.6 on. */
const DIFFERENT = [
  ...['etcd-server-version', 'local-address', 'feature-gates', 'max-learners', 'v2-deprecation'],
  ...['discovery-token', 'discovery-endpoints'],
]

interface Line {
  readonly level: string
  readonly msg: string
  readonly [field: string]: unknown
}

const plain = (message: string): string =>
  message.replace(/\b[0-9a-f]{12,16}\b/g, 'ID').replace(/at term \d+/, 'at term N')

/** Level and fields of each message, from a log. */
function shapesOf(log: string): ReadonlyMap<string, string> {
  const shapes = new Map<string, string>()
  for (const text of log.split('\n')) {
    if (!text.startsWith('{')) continue
    const { level, ts, caller, msg, ...fields } = JSON.parse(text) as Line
    const shape = `${level}: ${Object.keys(fields)
      .filter((name) => !DIFFERENT.includes(name))
      .sort()
      .join(' ')}`
    if (!shapes.has(plain(msg))) shapes.set(plain(msg), shape)
  }
  return shapes
}

describeWith(['daemon', 'etcd-3.5', 'etcdctl'], 'log lines', () => {
  async function logOf(kind: MemberKind): Promise<string> {
    const flags = ['--quota-backend-bytes=4000000', '--experimental-warning-apply-duration=1ns']
    const cluster = await Cluster.start({ name: `log-${kind}`, kinds: [kind, kind], flags })
    try {
      const value = 'x'.repeat(1_000_000)
      await until('the store is full', async () => {
        const put = cluster.ctl(['put', 'k'], { stdin: value })
        return put.then(
          () => undefined,
          () => true,
        )
      })
      const [kept, killed] = cluster.members
      const has = (message: string) => () => shapesOf(kept?.log() ?? '').has(message) || undefined
      // The write is rejected before the alarm is raised.
      await until('the alarm', has('alarm raised'))
      await fetch(`${cluster.endpoints[0]}/health`)
      await cluster.ctl(['compact', '3'])
      await cluster.ctl(['alarm', 'disarm'])
      await killed?.kill()
      await until('no leader', has('raft.node: ID lost leader ID at term N'))
      await until('the probe fails', has('prober detected unhealthy status'), 60_000)
      killed?.start()
      await cluster.healthy()
      return kept?.log() ?? ''
    } finally {
      await cluster.destroy()
    }
  }

  test('are those of etcd 3.5', async () => {
    const [theirs, ours] = [shapesOf(await logOf('etcd-3.5')), shapesOf(await logOf('ours'))]
    const shown = (shapes: ReadonlyMap<string, string>): unknown =>
      Object.fromEntries(MESSAGES.map((message) => [message, shapes.get(message)]))
    expect(shown(ours)).toEqual(shown(theirs))
  })
})
