// Goal: a member without data does not bootstrap an empty cluster beside its own backups, and starts
// in all other cases. Method: in-process members; the advice of the error is followed as written.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { afterAll, afterEach, expect, test } from 'vitest'
import { groupBackupFiles } from '../../../src/backup/file-names.js'
import { Etcd, type EtcdOptions } from '../../../src/server/etcd.js'
import { etcdutl } from '../../backup/run-etcdutl.js'
import { parseInShell } from '../../cmd/etcdctl/pasted-command.js'
import { freePort } from '../../suites/interop/support/ports.js'
import { until } from '../../support/until.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
mkdirSync(TMP, { recursive: true })
const root = mkdtempSync(join(TMP, 'backups-guard-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))
const running: Etcd[] = []
const stopAll = () => Promise.all(running.splice(0).map((etcd) => etcd.stop()))
afterEach(stopAll)

const RECIPIENT = await identityToRecipient(await generateX25519Identity())
const REFUSAL = 'refusing to bootstrap an empty cluster'

async function start(options: EtcdOptions): Promise<Etcd> {
  const etcd = await Etcd.start(options)
  running.push(etcd)
  return etcd
}
const failureOf = (options: EtcdOptions): Promise<string> => start(options).then(() => '', String)

/** The options of each member of a cluster that shares one backup location. */
async function clusterOf(size: number, more: (urls: string[]) => EtcdOptions = () => ({})) {
  const directory = mkdtempSync(join(root, 'a cluster-'))
  const backupDir = join(directory, 'backups')
  mkdirSync(backupDir)
  const urls: string[] = []
  while (urls.length < size) urls.push(`http://127.0.0.1:${await freePort()}`)
  const optionsOf = (at: number) => ({
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: urls.slice(at, at + 1),
    initialCluster: urls.map((url, of) => `m${of}=${url}`).join(','),
    backupDir,
    backupInterval: '200ms',
    ...more(urls),
    name: `m${at}`,
    dataDir: join(directory, `m${at}`),
  })
  const stores = () => groupBackupFiles(readdirSync(backupDir)).stores
  /** Waits until `count` members have saved a snapshot with all earlier writes. */
  const backedUp = (count: number, sinceMs = Date.now()) =>
    until(
      () =>
        new Set(stores().flatMap((one) => (one.timeMs > sinceMs ? [one.member] : []))).size >=
        count,
    )
  const wipe = (at: number) => rmSync(join(directory, `m${at}`), { recursive: true })
  return { optionsOf, backupDir, backedUp, wipe, urls }
}

async function runAdvised(message: string, ...more: readonly string[]): Promise<void> {
  const { words } = parseInShell(/"(etcdutl [^"]*)"/.exec(message)?.[1] ?? '')
  const { code, log } = await etcdutl(...words.slice(1), ...more)
  expect(code, log).toBe(0)
}

test.each([
  '1m',
  '0s',
])('both ways forward work, with a WAL archive of %s', async (backupLogInterval) => {
  const { optionsOf, backupDir, backedUp, wipe } = await clusterOf(1, () => ({ backupLogInterval }))
  await (await start(optionsOf(0))).client().put('k', 'v')
  await backedUp(1)
  await stopAll()
  wipe(0)
  expect(await failureOf(optionsOf(0))).toContain(REFUSAL)
  await runAdvised(await failureOf(optionsOf(0)))
  expect(await (await start(optionsOf(0))).client().get('k')).toMatchObject({ value: 'v' })
  await stopAll()
  wipe(0)
  expect(await failureOf(optionsOf(0))).toContain('move the backups away')
  renameSync(backupDir, `${backupDir}-old`)
  expect(await (await start(optionsOf(0))).client().get('k')).toBeUndefined()
})

test('backups under another member id count if the name and the peer URL match', async () => {
  const { optionsOf, backedUp, wipe } = await clusterOf(1)
  await start({ ...optionsOf(0), initialClusterToken: 'restored' })
  await backedUp(1)
  await stopAll()
  wipe(0)
  expect(await failureOf(optionsOf(0))).toContain(REFUSAL)
  const other = await clusterOf(1)
  expect(await failureOf({ ...other.optionsOf(0), backupDir: optionsOf(0).backupDir })).toBe('')
})

test.each([
  ['encrypted', { backupEncryptionRecipients: [RECIPIENT] }],
  ['without a WAL archive', { backupLogInterval: '0s' }],
])('backups under another member id count if they are %s', async (_, options) => {
  const { optionsOf, backedUp, wipe } = await clusterOf(1, () => options)
  await start({ ...optionsOf(0), initialClusterToken: 'restored' })
  await backedUp(1)
  await stopAll()
  wipe(0)
  expect(await failureOf(optionsOf(0))).toMatch(/do not show whether they belong.*empty location/)
})

test('a location that cannot be read blocks a first start, and a missing one does not', async () => {
  const { optionsOf, backupDir } = await clusterOf(1)
  const [loop, file] = [join(backupDir, 'loop'), join(backupDir, 'file')]
  symlinkSync(loop, loop)
  writeFileSync(file, '')
  const unreadable = { ...optionsOf(0), backupDir: loop }
  expect(await failureOf(unreadable)).toMatch(/cannot be read: ELOOP.*without --backup-dir/)
  expect(await failureOf({ ...optionsOf(0), backupDir: join(file, 'below') })).toBe('')
  await stopAll()
  expect(await failureOf(unreadable)).toBe('')
})

test('a late initial member joins a running cluster although its location is unreadable', async () => {
  const { optionsOf, backupDir } = await clusterOf(3)
  const loop = join(backupDir, 'loop')
  symlinkSync(loop, loop)
  await Promise.all([0, 1].map((at) => start(optionsOf(at))))
  expect(await failureOf({ ...optionsOf(2), backupDir: loop })).toBe('')
})

test('a late initial member starts, and a cluster without data is restored as advised', async () => {
  // Without a WAL archive, only the ids in the file names show whose the backups are.
  const { optionsOf, backedUp, wipe, urls } = await clusterOf(3, () => ({
    backupLogInterval: '0s',
  }))
  const [first] = await Promise.all([0, 1].map((at) => start(optionsOf(at))))
  await first?.client().put('k', 'v')
  await backedUp(2)
  await start(optionsOf(2))
  await backedUp(3)
  await stopAll()
  for (const at of [0, 1, 2]) wipe(at)
  const message = await failureOf(optionsOf(1))
  for (const [at, url] of urls.entries()) {
    const { name, dataDir } = optionsOf(at)
    await runAdvised(
      message,
      '--name',
      name,
      '--initial-advertise-peer-urls',
      url,
      '--data-dir',
      dataDir,
    )
  }
  for (const etcd of await Promise.all([0, 1, 2].map((at) => start(optionsOf(at)))))
    expect(await etcd.client().get('k')).toMatchObject({ value: 'v' })
})

test('with --join, a wiped member rejoins, but wiped members do not bootstrap', async () => {
  const { optionsOf, backedUp, wipe } = await clusterOf(3, (urls) => ({ join: urls }))
  const [first, , last] = await Promise.all([0, 1, 2].map((at) => start(optionsOf(at))))
  await first?.client().put('k', 'v')
  await backedUp(3)
  await last?.stop()
  wipe(2)
  await start(optionsOf(2))
  await stopAll()
  const alone = await clusterOf(1, (urls) => ({ join: urls }))
  await start(alone.optionsOf(0))
  await alone.backedUp(1)
  await stopAll()
  alone.wipe(0)
  expect(await failureOf(alone.optionsOf(0))).toContain(REFUSAL)
})
