// Goal: with authentication enabled, member keys keep neither etcd nor a release without keys out of
// a cluster, and are complete after both have left. Method: real processes replace each other on
// their data directories, and each printed command is run as printed.
import { renameSync } from 'node:fs'
import { afterEach, expect, test } from 'vitest'
import { SimpleClient } from '../../../src/client/index.js'
import { readRecordFile, recordPath } from '../../../src/server/member-keys/record-file.js'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { type MemberKind, MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import { etcdctlOf, etcdutl, restartAs } from './support/versions.js'

const FLAGS = ['--snapshot-count=10', '--snapshot-catchup-entries=5', '--bcrypt-cost=4']
const ROOT = ['--user=root:pw']
const WITHOUT_KEYS = 'released-2.0.0'
/** etcd compacts its Raft log only every 100 entries. */
const WRITES = 130

async function write({ clientUrl }: MemberProcess): Promise<void> {
  const login = { user: 'root', password: 'pw' }
  const client = new SimpleClient({ endpoints: [clientUrl], timeoutMs: 60_000, ...login })
  try {
    for (let at = 0; at < WRITES; at++) await client.put(`key/${at}`, 'value')
  } finally {
    await client.close()
  }
}

/** Waits until each member of the working tree has the keys of all of them. */
async function untilKeys({ members }: Cluster): Promise<void> {
  const ours = members.filter(({ options }) => options.kind === 'ours')
  const countAt = ({ dataDir }: MemberProcess): number | undefined =>
    readRecordFile(recordPath(dataDir))?.members.filter(({ key }) => key).length
  await until('all keys', () => ours.every((member) => countAt(member) === ours.length), 60_000)
}

async function runPrinted(cluster: Cluster, text: () => string, at: MemberProcess): Promise<void> {
  const command = await until(
    'a printed command',
    () => /member update \S+ [^\s"]+/.exec(text())?.[0],
  )
  await cluster.ctl([...ROOT, ...command.split(' ')], { at })
}

describeWith(['daemon', 'etcdctl', 'etcd-3.7', `etcd-${WITHOUT_KEYS}`], 'member keys', () => {
  let cluster: Cluster | undefined
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test('follow an upgrade, a rollback, and the way to etcd and back', async () => {
    const kinds: MemberKind[] = ['etcd-3.7', WITHOUT_KEYS, WITHOUT_KEYS]
    const running = await Cluster.start({ name: 'member-keys', kinds, flags: FLAGS })
    cluster = running
    const at = (index: number): MemberProcess => running.members[index] as MemberProcess
    await running.ctl(['user', 'add', 'root:pw'])
    await running.ctl(['user', 'grant-role', 'root', 'root'])
    await running.ctl(['auth', 'enable'])

    // Each member starts from a snapshot of another program, which has dropped the earlier keys.
    for (const index of [1, 2, 1, 0]) {
      await at(index).stop()
      await write(at((index + 1) % 3))
      await restartAs(running, at(index), 'ours')
      if (index !== 1) await untilKeys(running)
    }

    await at(0).stop()
    running.members[0] = new MemberProcess({ ...at(0).options, kind: WITHOUT_KEYS })
    const logged = at(1).log(Number.MAX_SAFE_INTEGER).length
    at(0).start(running.joinFlags())
    await runPrinted(running, () => at(1).log(Number.MAX_SAFE_INTEGER).slice(logged), at(1))
    await running.healthy()

    await at(1).stop()
    const { dataDir } = at(1)
    const output = await etcdutl(
      'ours',
      'export',
      dataDir,
      `--to=${dataDir}.etcd`,
      '--etcd-version=3.7',
    )
    renameSync(dataDir, `${dataDir}.old`)
    renameSync(`${dataDir}.etcd`, dataDir)
    await runPrinted(running, () => output, at(2))
    await restartAs(running, at(1), 'etcd-3.7')
    await write(at(1))
    const doctor = await running.tryCtl([...ROOT, 'doctor'], { program: etcdctlOf('ours') })
    expect(doctor.stdout.match(/It has no member key/g)).toHaveLength(2)

    for (const index of [0, 1]) {
      await at(index).stop()
      await restartAs(running, at(index), 'ours')
    }
    await untilKeys(running)
    const hashes = await running.ctl([...ROOT, 'endpoint', 'hashkv'])
    expect(
      new Set(
        hashes
          .trim()
          .split('\n')
          .map((line) => line.split(', ')[1]),
      ).size,
    ).toBe(1)
  })
})
