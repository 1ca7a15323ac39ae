// Goal: the arm64 archive works, and exchanges data with amd64. Method: build the archive on an
// amd64 host, and run it under qemu-user as one member of a cluster with mutual TLS.
import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { Etcd } from '../../../src/server/etcd.js'
import { Authority } from '../interop/support/certificates.js'
import { Cluster, temporaryDirectory } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { type MemberProcess, ROOT } from '../interop/support/member-process.js'

const run = promisify(execFile)
/** Emulation is slow. */
const TIMEOUT_MS = 1_200_000
const SLOW = { timeout: TIMEOUT_MS / 2, interval: 1000 }
/** More than the Raft log keeps with the flags below. */
const WRITES = 50

const directory = temporaryDirectory('arm64')
const backups = join(directory, 'backups')
let tree: string
let cluster: Cluster | undefined
logsOnFailure(() => cluster)

/** The command that runs the archive's Node.js, with Debian's libraries for arm64. */
const emulatedNode = (): readonly string[] => [
  ...['qemu-aarch64', '-L', '/usr/aarch64-linux-gnu'],
  ...['-E', `LD_LIBRARY_PATH=${tree}/node/lib`, '-E', 'MALLOC_MMAP_THRESHOLD_=131072'],
  join(tree, 'node/bin/node'),
]

beforeAll(async () => {
  const options = ['--arch=arm64', '--unpacked', `--out=${directory}`]
  const { stdout } = await run('node', [join(ROOT, 'tools/package/archive.mjs'), ...options])
  tree = stdout.trim()
}, TIMEOUT_MS)

afterAll(async () => {
  await cluster?.destroy()
  rmSync(directory, { recursive: true })
})

test('the archive has only the addons for arm64', () => {
  const namesIn = (path: string) => readdirSync(join(tree, 'node_modules', path))
  expect(namesIn('@node-rs')).toEqual(['crc32', 'crc32-linux-arm64-gnu'])
  expect(namesIn('classic-level/prebuilds')).toEqual(['linux-arm64'])
})

/** Restores the backups on amd64, and returns the keys of the restored member. */
async function restoredEntries() {
  const dataDir = join(mkdtempSync(join(directory, 'restored-')), 'data')
  await run(join(ROOT, 'bin/etcdutl'), ['snapshot', 'restore', backups, '--data-dir', dataDir])
  const urls = ['http://127.0.0.1:0']
  const etcd = await Etcd.start({ dataDir, listenClientUrls: urls, listenPeerUrls: urls })
  try {
    return await entriesOf(etcd.client())
  } finally {
    await etcd.stop()
  }
}

async function entriesOf(client: SimpleClient) {
  const entries = await client.list({ prefix: '' })
  return entries.map(({ key, value }) => [key, value])
}

test('both architectures exchange snapshots over TLS, and a backup', {
  timeout: TIMEOUT_MS,
}, async () => {
  const authority = await Authority.create(directory)
  const tls = { caFile: authority.caFile, ...(await authority.issue('member')) }
  const tlsFlags = ['--', '--peer-'].flatMap((prefix) => [
    ...[`${prefix}cert-file=${tls.certFile}`, `${prefix}key-file=${tls.keyFile}`],
    ...[`${prefix}trusted-ca-file=${tls.caFile}`, `${prefix}client-cert-auth`],
  ])
  cluster = new Cluster({
    name: 'arm64-cluster',
    scheme: 'https',
    flags: [
      ...tlsFlags,
      ...['--snapshot-count=10', '--snapshot-catchup-entries=5'],
      ...['--heartbeat-interval=500', '--election-timeout=10000'],
    ],
    adapt: async (planned) =>
      planned.name !== 'ours1'
        ? planned
        : {
            ...planned,
            within: emulatedNode(),
            program: join(tree, 'bin/etcd'),
            constantFlags: [`--backup-dir=${backups}`, '--backup-log-interval=1s'],
          },
  })
  await cluster.startAll(['ours', 'ours', 'ours'])
  const [arm, amd] = [cluster.member('ours1'), cluster.member('ours2')]
  const clientOf = ({ clientUrl }: MemberProcess): SimpleClient => {
    const client = connect({ endpoints: [clientUrl], tls, timeoutMs: SLOW.timeout })
    onTestFinished(() => client.close())
    return client
  }
  const { members } = cluster
  const snapshotCount = (member: MemberProcess): number =>
    member.log(Number.MAX_SAFE_INTEGER).split('"applied snapshot"').length - 1

  async function makeLeader(member: MemberProcess): Promise<void> {
    const clients = members.map(clientOf)
    const own = clientOf(member)
    const isLeader = async (): Promise<boolean> => {
      const { header, leader } = await own.rpc.call(METHODS.status, {})
      if (leader === header?.memberId) return true
      // Only the leader accepts the call.
      const request = { targetID: header?.memberId }
      await Promise.allSettled(clients.map(({ rpc }) => rpc.call(METHODS.moveLeader, request)))
      return false
    }
    await expect.poll(isLeader, SLOW).toBe(true)
  }

  async function sendSnapshot(from: MemberProcess, to: MemberProcess): Promise<void> {
    await makeLeader(from)
    await to.stop()
    const sender = clientOf(from)
    for (let at = 0; at < WRITES; at++) await sender.put(`${from.name}/${at}`, 'x'.repeat(at * 200))
    const count = snapshotCount(to)
    to.start()
    await expect.poll(() => snapshotCount(to), SLOW).toBeGreaterThan(count)
    const hashOf = async ({ rpc }: SimpleClient) => (await rpc.call(METHODS.hashKV, {})).hash
    const receiver = clientOf(to)
    await expect.poll(() => entriesOf(receiver), SLOW).toEqual(await entriesOf(sender))
    expect(await hashOf(receiver)).toBe(await hashOf(sender))
  }

  await sendSnapshot(amd, arm)
  await sendSnapshot(arm, amd)
  const entries = await entriesOf(clientOf(amd))
  expect(entries).toHaveLength(2 * WRITES)
  await expect.poll(restoredEntries, { ...SLOW, interval: 5000 }).toEqual(entries)
})
