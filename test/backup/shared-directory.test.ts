// Goal: clusters with identical flags keep their backups apart in a shared directory, and a restore
// never mixes them. Method: two real members with equal ids write to one directory; then one
// member's files are copied under the name of a second member.
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { backupIdOf } from '../../src/backup/backup-id.js'
import { groupBackupFiles } from '../../src/backup/file-names.js'
import { openDatabase } from '../../src/cmd/etcdutl/backend/open-backend.js'
import { runUtl } from '../../src/cmd/etcdutl/etcdutl-main.js'
import { Etcd } from '../../src/server/etcd.js'

const base = join(import.meta.dirname, '../../.tmp')
mkdirSync(base, { recursive: true })
const directory = mkdtempSync(join(base, 'shared-directory-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))
const saved = join(directory, 'saved')
const stores = () => groupBackupFiles(readdirSync(saved)).stores
const originOf = (name: string): string =>
  `${stores()[0]?.member.split('.')[0]}.${backupIdOf(join(directory, name, 'member/backup-id'))}`

/** Runs a member with the default names until it has saved a backup, and writes its name. */
async function run(name: string): Promise<void> {
  const before = new Set(stores().map((store) => store.name))
  const member = {
    dataDir: join(directory, name),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
    initialAdvertisePeerUrls: ['http://localhost:2380'],
  }
  // The second member could not bootstrap beside the backups of the first.
  await (await Etcd.start(member)).stop()
  const etcd = await Etcd.start({
    ...member,
    backupDir: saved,
    backupRetention: 1,
    backupInterval: '200ms',
    backupLogInterval: '20ms',
  })
  await etcd.client().put('whose', name)
  const isNew = () => expect(stores().some((store) => !before.has(store.name))).toBe(true)
  await vi.waitFor(isNew, { timeout: 20_000 })
  await etcd.stop()
}

async function restore(from: string, to: string) {
  let err = ''
  const terminal = {
    out: () => undefined,
    err: (text: string) => {
      err += text
    },
  }
  const dataDir = join(directory, to)
  const code = await runUtl(['snapshot', 'restore', from, '--data-dir', dataDir], terminal)
  if (code !== 0) return err.replace(/^\d{4}-.*\n/gm, '')
  const store = await openDatabase(join(dataDir, 'member/snap/db'))
  const values: string[] = []
  for await (const { value } of store.rows('key')) values.push(Buffer.from(value).toString())
  await store.close()
  return values.find((value) => value.includes('whose'))
}

beforeAll(async () => {
  mkdirSync(saved)
  await run('first')
  await run('second')
}, 60_000)

test("members of two clusters with equal ids do not delete each other's backups", () => {
  const members = stores().map(({ member }) => member)
  expect(new Set(members)).toEqual(new Set([originOf('first'), originOf('second')]))
  expect(new Set(members.map((member) => member.split('.')[0])).size).toBe(1)
})

test('a restore from a directory with two clusters fails, and lists the paths to choose from', async () => {
  const refused = await restore(saved, 'any')
  const paths = ['second', 'first'].map((name) => join(saved, `etcd-${originOf(name)}`))
  expect(refused).toContain(`${saved} has backups that may be from different clusters`)
  expect(refused?.match(/^ {2}\S+/gm)?.map((line) => line.trim())).toEqual(paths)
  expect(await restore(paths[0] ?? '', 'of-second')).toContain('second')
  expect(await restore(paths[1] ?? '', 'of-first')).toContain('first')
})

test('members of one cluster may share a backup directory', async () => {
  const shared = join(directory, 'one-cluster')
  mkdirSync(shared)
  const own = originOf('second')
  for (const name of readdirSync(saved).filter((each) => each.includes(own))) {
    copyFileSync(join(saved, name), join(shared, name))
    // Without the second part of the name, as in files from earlier versions.
    copyFileSync(join(saved, name), join(shared, name.replace(own, 'abcdef0123456789')))
  }
  expect(await restore(shared, 'of-one')).toContain('second')
  const earlier = join(shared, 'etcd-abcdef0123456789')
  expect(await restore(earlier, 'of-earlier')).toContain('second')
})

test('a data directory keeps its backup id, and a copy gets a new one', () => {
  const path = join(directory, 'backup-id')
  const id = backupIdOf(path)
  expect(id).toMatch(/^[0-9a-f]{8}$/)
  expect(backupIdOf(path)).toBe(id)
  copyFileSync(path, `${path}-copy`)
  expect(backupIdOf(`${path}-copy`)).not.toBe(id)
})
