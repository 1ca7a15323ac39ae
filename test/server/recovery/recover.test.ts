// Goal: failed starts and read-only commands change nothing, repairs survive a kill, and common
// etcd operator procedures get working advice. Method: in-process members on real directories.
import { createHash } from 'node:crypto'
import {
  cpSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import type { RecoveryError } from '../../../src/server/recovery/recovery-error.js'
import { run, savedDatabase } from '../../cmd/etcdutl/offline.js'
import { countUp, DirectoryUnderTest, valuesOf } from '../directory-under-test.js'
import { purgeWalOf } from './purge-wal.js'

const RECURSIVE = { recursive: true }

beforeEach(() => void vi.stubEnv('ETCD_TEST_SEGMENT_BYTES', '300'))
afterEach(() => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
})

const fingerprint = (data: DirectoryUnderTest): readonly string[] =>
  readdirSync(data.path(), { recursive: true, encoding: 'utf8' }).map((name) => {
    const content = statSync(data.path(name)).isFile() ? readFileSync(data.path(name)) : ''
    return `${name} ${createHash('sha1').update(content).digest('hex')}`
  })

async function failedStart(data: DirectoryUnderTest): Promise<RecoveryError> {
  const before = fingerprint(data)
  const error = await data.run(valuesOf('a')).catch((thrown) => thrown)
  expect(error).toMatchObject({ name: 'RecoveryError' })
  expect(fingerprint(data)).toEqual(before)
  return error
}

/** Key `a` is 20. LevelDB's table has the first value, and its log has the batches of several segments. */
async function filled(): Promise<DirectoryUnderTest> {
  const data = new DirectoryUnderTest()
  await data.run((member) => countUp(member, 'a', 1))
  await data.run((member) => countUp(member, 'a', 20), { snapshotCount: 5 })
  return data
}

function replace(path: string, source: string): void {
  rmSync(path, RECURSIVE)
  cpSync(source, path, RECURSIVE)
}

test('read-only commands modify no file', async () => {
  const data = await filled()
  const { dataDir, root } = data
  const before = fingerprint(data)
  for (const words of [
    ['verify', '--data-dir', dataDir],
    ['snapshot', 'status', dataDir],
    ['hashkv', dataDir],
    ['inspect', dataDir],
    ['check', 'v2store', '--data-dir', dataDir],
    ['export', dataDir, '--to', join(root, 'exported')],
    ['backup', '--data-dir', dataDir, '--backup-dir', join(root, 'backup'), '--with-v3'],
  ]) {
    expect(await run(...words)).toMatchObject({ code: 0 })
    expect(fingerprint(data), words[0]).toEqual(before)
  }
})

test('a shutdown waits for a snapshot file that is being saved', async () => {
  const data = new DirectoryUnderTest()
  const sync = nodeDisk.syncDirectoryAsync.bind(nodeDisk)
  const saves = { started: 0, finished: 0 }
  vi.spyOn(nodeDisk, 'syncDirectoryAsync').mockImplementation((path, done) => {
    if (path !== data.path('snap')) return sync(path, done)
    saves.started++
    setTimeout(() => {
      saves.finished++
      done(undefined)
    }, 500)
  })
  await data.run(
    async (member) => {
      while (saves.started === saves.finished) await countUp(member, 'a', 1)
    },
    { snapshotCount: 5 },
  )
  expect(saves.finished).toBe(saves.started)
})

test('a temporarily missing segment causes no data loss', async () => {
  const data = await filled()
  await purgeWalOf(data.dataDir)
  const [segment, away] = [data.path('leveldb/segments/00000002.seg'), join(data.root, 'away')]
  renameSync(segment, away)
  const before = fingerprint(data)
  expect(await failedStart(data)).toMatchObject({
    code: 'BACKEND_CORRUPT',
    advice: { action: 'rescue' },
  })
  for (const command of ['verify', 'defrag']) {
    expect((await run(command, '--data-dir', data.dataDir)).err).toContain(`${segment} at offset 0`)
  }
  expect((await run('hashkv', data.dataDir)).err).toContain('[BACKEND_CORRUPT]')
  expect(fingerprint(data)).toEqual(before)
  renameSync(away, segment)
  expect(await data.run(valuesOf('a'))).toEqual(['20'])
})

test('a zeroed WAL sector before acknowledged writes is not mistaken for a torn write', async () => {
  const data = new DirectoryUnderTest()
  await data.run(async (member) => {
    await member.client.put('large', 'v'.repeat(2000))
    await countUp(member, 'a', 5)
  })
  rmSync(data.path('leveldb'), RECURSIVE)
  const path = data.path('wal', readdirSync(data.path('wal'))[0] ?? '')
  const bytes = readFileSync(path)
  const sector = Math.ceil(bytes.indexOf('vvvv') / 512) * 512
  writeFileSync(path, bytes.fill(0, sector, sector + 512))
  expect(await failedStart(data)).toMatchObject({ code: 'WAL_CORRUPT' })
})

test('a directory that is in use is not inspected', async () => {
  const data = new DirectoryUnderTest()
  await data.run(() => expect(data.run(valuesOf('a'))).rejects.toMatchObject({ code: 'IN_USE' }))
})

test('a read error is reported as READ_FAILED', async () => {
  const data = await filled()
  replace(data.path('leveldb/CURRENT'), data.path('snap'))
  expect(await failedStart(data)).toMatchObject({ code: 'READ_FAILED' })
})

test('a start that is killed at any step of its repairs loses nothing', async () => {
  const data = await filled()
  truncateSync(data.path('leveldb/segments/00000002.seg'), 20)
  writeFileSync(data.snapshotFiles().at(-1) ?? '', 'corrupt')
  const dropped = readFileSync(data.path('leveldb/segments/00000003.seg'))
  const images: string[] = []
  for (const method of ['rename', 'syncDirectory'] as const) {
    const original: (from: string, to: string) => void = nodeDisk[method]
    vi.spyOn(nodeDisk, method).mockImplementation((from: string, to = '') => {
      const image = join(data.root, `image${images.length}`)
      images.push(image)
      cpSync(data.dataDir, image, RECURSIVE)
      original(from, to)
    })
  }
  await data.run(async () => vi.restoreAllMocks())
  expect(images.length).toBeGreaterThan(8)
  for (const image of [data.dataDir, ...images]) {
    data.dataDir = image
    expect(await data.run(({ client }) => client.get('a')), image).toMatchObject({
      value: '20',
      version: 21,
    })
    expect(readFileSync(data.path('leveldb/segments/00000003.seg.broken'))).toEqual(dropped)
  }
})

test.each<[string, (data: DirectoryUnderTest) => void]>([
  ['as it is', () => undefined],
  [
    'without snap and wal',
    (data) => {
      for (const name of ['snap', 'wal']) rmSync(data.path(name), RECURSIVE)
    },
  ],
  [
    'whose first WAL file was purged',
    (data) => {
      const [first = ''] = readdirSync(data.path('wal'))
      renameSync(data.path('wal', first), data.path('wal', '0000000000000005-0000000000000002.wal'))
    },
  ],
])('a restore that is copied over a member %s never serves the old data', async (_, prepare) => {
  const data = await filled()
  const restored = join(data.root, 'restored')
  await run('snapshot', 'restore', await savedDatabase(data.root), '--data-dir', restored)
  for (const _restore of [1, 2]) {
    prepare(data)
    cpSync(restored, data.dataDir, RECURSIVE)
    const { code, advice } = await failedStart(data)
    expect([code, advice.action]).toEqual(['BACKEND_STALE', 'move-away'])
    for (const path of advice.paths) rmSync(path, RECURSIVE)
    expect(await data.run(valuesOf('a'))).toEqual(['v'])
  }
})

test('a restore is also noticed if the old WAL is in --wal-dir', async () => {
  const data = new DirectoryUnderTest()
  const [walDir, restored] = [join(data.root, 'wal'), join(data.root, 'restored')]
  await data.run((member) => countUp(member, 'a', 1), { walDir })
  await run('snapshot', 'restore', await savedDatabase(data.root), '--data-dir', restored)
  cpSync(restored, data.dataDir, RECURSIVE)
  await expect(data.run(valuesOf('a'), { walDir })).rejects.toMatchObject({ code: 'BACKEND_STALE' })
})

test('after snap and wal were emptied, the error names everything else', async () => {
  const data = await filled()
  for (const name of ['snap', 'wal']) rmSync(data.path(name), RECURSIVE)
  const { code, message } = await failedStart(data)
  expect(code).toBe('WAL_MISSING')
  for (const path of /also set aside (.*?);/.exec(message)?.[1]?.split(', ') ?? [])
    rmSync(path, RECURSIVE)
  expect(readdirSync(data.path()).filter((name) => name !== 'reserve')).toEqual(['format'])
  expect(await data.run(valuesOf('a'))).toEqual([undefined])
})
