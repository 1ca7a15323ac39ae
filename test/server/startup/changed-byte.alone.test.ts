// Goal: a changed byte in any file of a data directory ends in a refusal that names the file, or the place of what is
// missing, and says what to do, or in the state that was acknowledged. Method: a small member with snapshots, a table and
// logs is stopped; bytes at the beginning, in the middle and at the end of each file are changed, one at a time, also
// where an installation of a snapshot was cut off; and it is started.
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Etcd } from '../../../src/index.js'

const KEYS = 60
const SNAPSHOT_COUNT = 25
const PLACES = [0.1, 0.5, 0.95]
const base = join(import.meta.dirname, '../../../.tmp')
let folder = ''
let pristine = ''
let sound = ''

const start = (dataDir: string): Promise<Etcd> =>
  Etcd.start({
    dataDir,
    snapshotCount: SNAPSHOT_COUNT,
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
    // The files of the log are small then; more than this process uses.
    memoryLimit: 900 * 1024 * 1024,
  })

async function contentOf(member: Etcd): Promise<string> {
  const entries = await member.client().list({ prefix: 'k' })
  return entries.map(({ key, value, modRevision }) => `${key}=${value}@${modRevision}`).join(' ')
}

beforeAll(async () => {
  mkdirSync(base, { recursive: true })
  folder = mkdtempSync(join(base, 'changed-byte-'))
  pristine = join(folder, 'pristine')
  // The second start makes a table of the first one's log.
  for (const life of [1, 2]) {
    const member = await start(pristine)
    const client = member.client()
    for (let at = 0; at < KEYS; at++) await client.put(`k${at}`, `${life} ${at}`)
    sound = await contentOf(member)
    await member.stop()
  }
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** The state that a start finds, or why it refuses. */
async function outcomeOf(damage: (dataDir: string) => void): Promise<string> {
  const dataDir = join(folder, 'damaged')
  rmSync(dataDir, { recursive: true, force: true })
  cpSync(pristine, dataDir, { recursive: true })
  damage(dataDir)
  try {
    const member = await start(dataDir)
    const content = await contentOf(member)
    await member.stop()
    return content
  } catch (error) {
    return `refused: ${String(error)}`
  }
}

function change(path: string, place: number): void {
  const bytes = readFileSync(path)
  const used = bytes.findLastIndex((byte) => byte !== 0) + 1
  const at = Math.floor(used * place)
  bytes[at] = (bytes[at] ?? 0) ^ 0x10
  writeFileSync(path, bytes)
}

test.each([
  ['member', 'leveldb'],
  ['member/wal', 'leveldb'],
  ['member/snap', 'leveldb'],
  ['member/leveldb', 'leveldb'],
  ['member/leveldb/segments', 'leveldb'],
  ['member/leveldb.installing', 'leveldb.installing'],
])('in %s is refused or does no harm', async (directory, store) => {
  const source = join(pristine, directory.replace('.installing', ''))
  const files = readdirSync(source, { withFileTypes: true })
    .filter((entry) => entry.isFile() && !/^LO/.test(entry.name))
    .map(({ name }) => name)
  expect(files).not.toEqual([])
  for (const file of files) {
    for (const place of PLACES) {
      const outcome = await outcomeOf((dataDir) => {
        const member = join(dataDir, 'member')
        if (store !== 'leveldb') renameSync(join(member, 'leveldb'), join(member, store))
        change(join(dataDir, directory, file), place)
      })
      if (outcome === sound) continue
      // What was cut off a log of the store can be older than the snapshot.
      const named = file.endsWith('.log') ? 'files of the store are missing or damaged' : file
      const why = file === 'CURRENT' ? /CURRENT|MANIFEST/ : named
      expect(outcome, `${file} at ${place}`).toMatch(why)
      expect(outcome, `${file} at ${place}`).toMatch(
        /^refused: .*(has every entry|restore a backup|remove the)/,
      )
    }
  }
})
