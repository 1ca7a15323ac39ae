// Goal: our etcdutl behaves like that of etcd 3.7, or of 3.5 for commands that 3.7 has dropped.
// Method: both run every command line of a table in copies of one directory, with intact and
// corrupt etcd snapshots and data directories. Output, exit codes and resulting files must be
// equal, except for log lines.
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readMemberLog } from '../../../../src/cmd/etcdutl/datadir/member-files.js'
import { MemoryLog } from '../../../api/v2/memory-log.js'
import { sampledThird } from '../../../support/sampled.js'
import { temporaryDirectory } from '../support/cluster.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import {
  ETCDCTL_35,
  ETCDUTL_35,
  ETCDUTL_37,
  MemberProcess,
  ROOT,
} from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

const OURS = join(ROOT, 'bin/etcdutl')
const PAGE = 4096
/** Commands that only our etcdutl lists: its own, and those of other etcd versions. */
const OWN =
  /^ {2}(backup|check|completion|export|hashkv|inspect|list|migrate|rescue|verify) .*\n|^ {6}--(accept-data-loss|identity-file|timeout|to-revision|to-time|v2-data) .*\n|; 0 keeps it .*/gm
/** Includes the stack trace that Go prints after an error. */
const LOG_LINE = /^\d{4}-\d\d-\d\dT[^\t]*\t.*\n(?:[\w.]+\/?[^ \n]*\n\t\/.*\n)*/gm

const CLUSTER = ['--name', 'm1', '--initial-cluster', 'm1=http://127.0.0.1:1,m2=http://127.0.0.1:2']
const OWN_URL = ['--initial-advertise-peer-urls', 'http://127.0.0.1:1']
const restore = (to: string, ...more: readonly string[]): readonly string[] => [
  ...['snapshot', 'restore', 'saved.db', '--data-dir', to],
  ...more,
]

const migrate = (dataDir: string, target: string, ...more: readonly string[]) => [
  ...['migrate', '--data-dir', dataDir, '--target-version', target],
  ...more,
]

const FORMATS = ['simple', 'json', 'table', 'fields', 'protobuf', 'xml', '']
/** Help requests and usage errors. */
const ASKING: readonly (readonly string[])[] = [
  [],
  ['help'],
  ['--help'],
  ['-h'],
  ['help', 'snapshot'],
  ['help', 'snapshot', 'restore'],
  ['help', 'bogus'],
  ['help', 'snapshot', 'bogus'],
  ['version'],
  ['version', 'more'],
  ['version', '--help'],
  ['snapshot'],
  ['snapshot', '-h'],
  ['snapshot', 'status', '-h'],
  ['snapshot', 'restore', '-h'],
  ['defrag', '-h'],
  ['hashkv', '-h'],
  ['migrate', '-h'],
  ['bogus'],
  ['snapshto'],
  ['snapshot', 'bogus'],
  ['snapshot', 'stat'],
  ['--bogus'],
  ['-x'],
  ['-w'],
  ['--write-out'],
  ['snapshot', 'status', '--bogus', 'saved.db'],
  ['defrag'],
  ['defrag', '--data-dir'],
  ['hashkv'],
  ['migrate'],
  ['migrate', '--data-dir', 'm1'],
  ['version', '--timeout', 'soon'],
  ['snapshot', 'restore'],
  ['snapshot', 'restore', 'saved.db'],
  ['snapshot', 'restore', 'saved.db', '--data-dir', 'x', '--skip-hash-check=maybe'],
  ['snapshot', 'restore', 'saved.db', '--data-dir', 'x', '--bump-revision', '-1'],
]
const READING: readonly (readonly string[])[] = [
  ...FORMATS.map((format) => ['snapshot', 'status', 'saved.db', '-w', format]),
  ['snap', 'stat', 'saved.db'],
  ['-w=json', 'snapshot', 'status', 'saved.db'],
  ['snapshot', 'status', 'm1/member/snap/db', '--write-out=json'],
  ['snapshot', 'status'],
  ['snapshot', 'status', 'saved.db', 'saved.db'],
  ['snapshot', 'status', 'nothing.db'],
  ['snapshot', 'status', 'text.db'],
  ...['sound', 'order-0', 'order-1', 'freed', 'twice'].map((name) => [
    ...['snapshot', 'status', `${name}.db`],
  ]),
  // etcd's etcdutl modifies the file.
  ...FORMATS.map((format) => ['hashkv', 'sound.db', '-w', format]),
  ...['40', '10', '1000'].map((revision) => ['hashkv', 'sound.db', '--rev', revision]),
  ['hashkv', 'nothing.db'],
]
const REFUSED: readonly (readonly string[])[] = [
  restore('x', '--mark-compacted'),
  restore('x', '--bump-revision', '5'),
  restore('x', '--name', 'other'),
  restore('x', '--initial-cluster', 'default=nonsense'),
  restore('x', '--initial-cluster', ''),
  restore('x', '--initial-advertise-peer-urls', 'nonsense'),
  restore('x', ...CLUSTER),
  restore('x', ...CLUSTER, '--initial-advertise-peer-urls', 'http://127.0.0.1:2'),
  restore('x', '--initial-cluster', 'default=http://localhost:2380,b=http://localhost:2380'),
  restore('m1'),
  restore('x', '--wal-dir', 'm1'),
  ['snapshot', 'restore', 'nothing.db', '--data-dir', 'no-file'],
  ['snapshot', 'restore', 'm1/member/snap/db', '--data-dir', 'no-sum'],
  ['snapshot', 'restore', 'changed.db', '--data-dir', 'bad-sum'],
  ['defrag', '--data-dir', 'nothing'],
  migrate('nothing', '3.6'),
  ...['3.7', '3.8', '4.0', '3.4', '3', '3.7.0', '3.x', 'x'].map((target) => migrate('m1', target)),
]
/** Each with the data directory that it creates or modifies, and its WAL directory. */
const WRITING: readonly (readonly [dir: string, args: readonly string[], walDir?: string])[] = [
  ['r1', restore('r1')],
  ['r2', restore('r2', ...CLUSTER, ...OWN_URL)],
  ['r3', restore('r3', ...CLUSTER, ...OWN_URL, '--initial-cluster-token', 'other')],
  ['r4', restore('r4', '--bump-revision', '1000', '--mark-compacted')],
  ['r5', restore('r5', '--wal-dir', 'w5'), 'w5'],
  ['r6', restore('r6', '--initial-memory-map-size', '1048576')],
  ['r7', ['snapshot', 'restore', 'm1/member/snap/db', '--data-dir', 'r7', '--skip-hash-check']],
  ['r8', ['snapshot', 'restore', 'changed.db', '--data-dir', 'r8', '--skip-hash-check']],
  ['m1', ['defrag', '--data-dir', 'm1']],
  ['m1', migrate('m1', '3.6')],
  ['m1', migrate('m1', '3.5')],
  ['m1', migrate('m1', '3.8', '--force')],
  ['m1', migrate('m1', '3.5', '--force')],
  ['m1', migrate('m1', '3.7')],
]
/** Commands that etcdutl had up to 3.5. */
const REMOVED: readonly (readonly string[])[] = [
  ['snapshot', 'save', '-h'],
  ['snapshot', 'save', 'x'],
  ['backup', '-h'],
  ['check', '-h'],
  ['check', 'v2store', '-h'],
  ['backup'],
  ['backup', '--data-dir', 'm1'],
  ['backup', '--data-dir', 'nothing', '--backup-dir', 'x'],
  ['check', 'v2store'],
  ['check', 'v2store', '--data-dir', 'm1'],
  ['check', 'v2store', '--data-dir', 'nothing'],
]

describeWith(['etcd-3.7', 'etcdutl-3.7', 'etcdutl-3.5', 'daemon'], 'etcdutl', () => {
  const directory = temporaryDirectory('etcdutl')
  const places = { go: join(directory, 'go'), ours: join(directory, 'ours') }
  let member: MemberProcess | undefined

  beforeAll(async () => {
    mkdirSync(places.go)
    const clientUrl = `http://127.0.0.1:${await freePort()}`
    const peerUrl = `http://127.0.0.1:${await freePort()}`
    member = new MemberProcess({
      kind: 'etcd-3.7',
      name: 'm1',
      directory: join(directory, 'member'),
      clientUrl,
      peerUrl,
      flags: ['--initial-cluster', `m1=${peerUrl}`, '--snapshot-count', '20'],
    })
    member.start()
    await untilReady('etcd serves', async () => (await fetch(`${clientUrl}/health`)).ok)
    await fill(clientUrl, join(places.go, 'saved.db'))
    await member.stop()
    cpSync(join(directory, 'member/data'), join(places.go, 'm1'), { recursive: true })
    damage(places.go)
    cpSync(places.go, places.ours, { recursive: true })
  })
  afterAll(async () => {
    await member?.kill()
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })

  const log = new MemoryLog()
  const run = (who: 'go' | 'ours', args: readonly string[], go = ETCDUTL_37) => {
    const [program, first] = who === 'go' ? [go, []] : [process.execPath, [OURS]]
    const options = { cwd: places[who], encoding: 'utf8', timeout: 30_000 } as const
    const { stdout, stderr, status } = spawnSync(program, [...first, ...args], options)
    return { stdout: stdout.replace(OWN, ''), stderr: trimmed(stderr), status }
  }
  const titled = (lines: readonly (readonly string[])[]) =>
    lines.map((args) => [args.join(' ') || '(nothing)', args] as const)

  test.each(titled([ASKING, READING, REFUSED].flatMap(sampledThird)))('%s', (_title, args) => {
    expect(run('ours', args)).toEqual(run('go', args))
  })

  test.each(titled(sampledThird(REMOVED)))('%s, as in 3.5', (_title, args) => {
    expect(run('ours', args)).toEqual(run('go', args, ETCDUTL_35))
  })

  test.each(WRITING.map((line) => [line[0], line] as const))('%s', (_title, [
    dir,
    args,
    logDir,
  ]) => {
    // Without an amount, only our tool bumps the revision.
    const amount =
      args.includes('restore') && !args.includes('--bump-revision') ? ['--bump-revision=0'] : []
    expect(run('ours', [...args, ...amount])).toEqual(run('go', args))
    const [theirs, own] = [places.go, places.ours].map((place) => {
      const snapDir = join(place, dir, 'member/snap')
      const walDir = join(place, logDir ?? `${dir}/member/wal`)
      const { snapshot, ...rest } = readMemberLog({ snapDir, walDir, log })
      return { ...rest, tree: treeOf(snapshot?.data), metadata: snapshot?.metadata }
    })
    expect(own).toEqual(theirs)
    // The size depends on the page layout, and etcd's file has free pages.
    const status = ['snapshot', 'status', `${dir}/member/snap/db`, '-w', 'json']
    const content = (text: string) => ({ ...JSON.parse(text), totalSize: 0 })
    expect(content(run('ours', status).stdout)).toEqual(content(run('go', status).stdout))
    const checked = spawnSync(ETCDUTL_37, status, { cwd: places.ours, encoding: 'utf8' })
    expect(checked.status, checked.stderr).toBe(0)
  })
})

const trimmed = (stderr: string): string => stderr.replace(LOG_LINE, '').replace(OWN, '')

/** The cluster state in a snapshot. Its order is nondeterministic in etcd. */
function treeOf(state: Uint8Array = new Uint8Array(0)): unknown {
  const counters = /^(CurrentIndex|CreatedIndex|ModifiedIndex|Stats)$/
  const tree = JSON.parse(new TextDecoder().decode(state), (name, value) =>
    counters.test(name) ? undefined : value,
  )
  return tree.Root
}

/** Keys, some deleted, with a lease, users, and a compaction; saves a snapshot of them. */
async function fill(endpoint: string, snapshot: string): Promise<void> {
  const ctl = (...args: readonly string[]): Promise<string> =>
    mustEtcdctl({ program: ETCDCTL_35, endpoints: [endpoint], args })
  for (let at = 0; at < 60; at += 1) await ctl('put', `k${at}`, 'v'.repeat(at * 7))
  const lease = /lease (\w+) granted/.exec(await ctl('lease', 'grant', '1000'))?.[1] ?? ''
  await ctl('put', 'leased', 'x', '--lease', lease)
  await ctl('compact', '20')
  await ctl('del', 'k5')
  await ctl('put', 'k6', 'again')
  await ctl('user', 'add', 'root', '--no-password')
  await ctl('role', 'add', 'reader')
  await ctl('snapshot', 'save', snapshot)
}

/** Creates corrupt files that etcd's tool can report on without crashing. */
function damage(directory: string): void {
  writeFileSync(join(directory, 'text.db'), 'This is no database.\n'.repeat(500))
  const saved = readFileSync(join(directory, 'saved.db'))
  const write = (name: string, corrupt: (copy: Buffer) => void): void => {
    const copy = Buffer.from(saved)
    corrupt(copy)
    writeFileSync(join(directory, name), copy)
  }
  write('changed.db', (copy) => {
    const value = copy.indexOf('again')
    copy.write('AGAIN', value, 'latin1')
  })
  // etcd's files have no freelist, and its tool then crashes when it finds corruption.
  cpSync(join(directory, 'm1'), join(directory, 'listed'), { recursive: true })
  const defragment = [OURS, 'defrag', '--data-dir', join(directory, 'listed')]
  expect(spawnSync(process.execPath, defragment).status).toBe(0)
  const listed = readFileSync(join(directory, 'listed/member/snap/db'))
  rmSync(join(directory, 'listed'), { recursive: true })
  const leaf = leafOfKeys(listed)
  const corrupt = (name: string, change: (copy: Buffer) => void): void => {
    const copy = Buffer.from(listed)
    change(copy)
    writeFileSync(join(directory, name), copy)
  }
  corrupt('sound.db', () => {})
  for (const [at, byte] of [0xff, 0x00].entries()) {
    corrupt(`order-${at}.db`, (copy) => {
      const element = leaf + 16 + 16 * 3
      copy.writeUInt8(byte, element + copy.readUInt32LE(element + 4) + 7)
    })
  }
  const free =
    (...pages: readonly number[]) =>
    (copy: Buffer) => {
      copy.writeUInt16LE(pages.length, 2 * PAGE + 10)
      for (const [at, page] of pages.entries())
        copy.writeBigUInt64LE(BigInt(page), 2 * PAGE + 16 + at * 8)
    }
  corrupt('freed.db', free(leaf / PAGE))
  corrupt('twice.db', free(leaf / PAGE, leaf / PAGE))
}

/** The offset of the leaf page with the most rows. */
function leafOfKeys(file: Buffer): number {
  let best = 0
  let rows = 0
  for (let page = 2 * PAGE; page + PAGE <= file.length; page += PAGE) {
    const isLeaf =
      file.readUInt16LE(page + 8) === 2 && file.readBigUInt64LE(page) === BigInt(page / PAGE)
    if (!isLeaf || file.readUInt16LE(page + 10) <= rows) continue
    best = page
    rows = file.readUInt16LE(page + 10)
  }
  return best
}
