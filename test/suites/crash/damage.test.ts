// Goal: corruption in a stopped member's files is either repaired as a torn write, or rejected with
// the file, offset and reason; no acknowledged write is lost silently. Method: stop or kill one of
// three members, corrupt a fresh copy of its files in each way, and start it. If it runs, its hash
// must match the others; otherwise its error must say why.
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { V3Client } from '../interop/support/clients/v3-client.js'
import { Cluster } from '../interop/support/cluster.js'
import type { MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'

const WRITES = 300
/** Enough for one more snapshot. */
const WRITES_BETWEEN = 110
const AT_ONCE = 20
const VALUE = 'v'.repeat(2000)
/** WAL frames start at multiples of this many bytes. */
const RECORD_ALIGNMENT = 8
/** A complete snapshot file. One that is being written has the prefix `tmp.`. */
const SNAPSHOT = /^[0-9a-f-]+\.snap$/
const ENDS_WITHIN_MS = 30_000
const FLAGS = [
  '--snapshot-count',
  '100',
  '--experimental-snapshot-catchup-entries',
  '20',
  '--auto-repair=false',
]

type Outcome =
  | { readonly kind: 'runs' }
  | { readonly kind: 'refused'; readonly error: string; readonly log: string }

/** The files of one kind in a directory, oldest first. */
const filesOf = (directory: string, pattern: RegExp): string[] =>
  readdirSync(directory)
    .filter((name) => pattern.test(name))
    .sort()
    .map((name) => join(directory, name))

const newest = (directory: string, pattern: RegExp): string => {
  const file = filesOf(directory, pattern).at(-1)
  if (file === undefined) throw new Error(`no ${String(pattern)} in ${directory}`)
  return file
}

function flip(path: string, offset: number): void {
  const bytes = readFileSync(path)
  bytes[offset] = (bytes[offset] ?? 0) ^ 0x10
  writeFileSync(path, bytes)
}

/** The frames of a WAL segment: the offset of each, and the length of its record. */
function framesOf(path: string): { readonly start: number; readonly recordBytes: number }[] {
  const bytes = readFileSync(path)
  const frames: { start: number; recordBytes: number }[] = []
  for (let start = 0; start + RECORD_ALIGNMENT <= bytes.length; ) {
    const recordBytes = bytes.readUInt32LE(start)
    if (recordBytes === 0) break
    frames.push({ start, recordBytes })
    start += RECORD_ALIGNMENT * Math.ceil((RECORD_ALIGNMENT + recordBytes) / RECORD_ALIGNMENT)
  }
  return frames
}

/**
 * The bytes of a WAL segment that hold records. The rest is zeros, but a record can also end in
 * zeros.
 */
function usedBytes(path: string): number {
  const { start = 0, recordBytes = 0 } = framesOf(path).at(-1) ?? {}
  return RECORD_ALIGNMENT * Math.ceil((start + RECORD_ALIGNMENT + recordBytes) / RECORD_ALIGNMENT)
}

/** The middle of the first value from `offset` on. Padding and some length bits are not checked. */
function insideValue(path: string, offset: number): number {
  const found = framesOf(path).find(
    ({ start, recordBytes }) => start >= offset && recordBytes > VALUE.length,
  )
  if (found === undefined) throw new Error(`no value from ${offset} on in ${path}`)
  return found.start + RECORD_ALIGNMENT + Math.floor(found.recordBytes / 2)
}

/** Flips a bit of a value in the newest WAL file, `bytesFromEnd` before its end. */
function flipInLog(directory: string, bytesFromEnd: number): void {
  const path = newest(directory, /\.wal$/)
  flip(path, insideValue(path, usedBytes(path) - bytesFromEnd))
}

/** The start of an entry record that declares 2,000 bytes of data. */
function tornRecord(): Buffer {
  const record = [0x08, 2, 0x10, 0xff, 0xff, 0xff, 0xff, 0x0f, 0x1a, 0xd0, 0x0f]
  const length = record.length + 2000
  const header = Buffer.alloc(RECORD_ALIGNMENT)
  header.writeUInt32LE(length, 0)
  header[7] = 0x80 | (RECORD_ALIGNMENT - (length % RECORD_ALIGNMENT))
  return Buffer.concat([header, Buffer.from(record)])
}

describeWith(['daemon', 'etcdctl'], 'a member with corrupt files', () => {
  let cluster: Cluster
  let member: MemberProcess
  let pristine = ''
  /** The backend from the second-to-last copy. At least one Raft snapshot was taken since. */
  let earlierStore = ''
  /** The newest snapshot file at the time of the last copy. */
  let lastSnapshot = ''

  async function write(prefix: string, count: number): Promise<void> {
    const running = cluster.members.filter((one) => one.isRunning)
    const clients = running.map(({ clientUrl }) => new V3Client(clientUrl))
    let next = 0
    const work = async (): Promise<void> => {
      for (let at = next++; at < count; at = next++) {
        await clients[at % clients.length]?.put(`${prefix}${at % 50}`, `${VALUE}${at}`)
      }
    }
    await Promise.all(Array.from({ length: AT_ONCE }, work))
    for (const client of clients) client.close()
  }

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'damage', kinds: ['ours', 'ours', 'ours'], flags: FLAGS })
    await write('first/', WRITES)
    const last = cluster.members.at(-1)
    if (last === undefined) throw new Error('no member')
    member = last
    pristine = join(cluster.directory, 'pristine')
    earlierStore = join(cluster.directory, 'earlier-store')
    await member.restart()
    await cluster.healthy()
  })
  afterAll(async () => {
    await cluster?.destroy()
  })

  const wal = (): string => join(member.dataDir, 'member', 'wal')
  const snap = (): string => join(member.dataDir, 'member', 'snap')
  const store = (): string => join(member.dataDir, 'member', 'leveldb')

  function restore(): void {
    rmSync(member.dataDir, { recursive: true, force: true })
    cpSync(pristine, member.dataDir, { recursive: true })
  }

  /** Applies `damage` to the member's files, and starts it. */
  async function startWith(damage: () => void): Promise<Outcome> {
    if (member.isRunning) {
      // The copy that the member restarts from must include what it acknowledged meanwhile.
      await write('between/', WRITES_BETWEEN)
      await cluster.hashes()
      await until('a snapshot since the last copy', () => newest(snap(), SNAPSHOT) > lastSnapshot)
      lastSnapshot = newest(snap(), SNAPSHOT)
      // Requests to the other members may be lost when the leader stops.
      const [other] = cluster.members
      if (other !== undefined && (await cluster.leader()) === member)
        await cluster.moveLeader(other)
      await member.kill()
      if (existsSync(pristine)) {
        rmSync(earlierStore, { recursive: true, force: true })
        renameSync(join(pristine, 'member', 'leveldb'), earlierStore)
        rmSync(pristine, { recursive: true })
      }
      cpSync(member.dataDir, pristine, { recursive: true })
      await write('down/', 10)
    } else restore()
    damage()
    const before = member.log().length
    member.start()
    return await until(
      'it runs or ends',
      async () => {
        if (!member.isRunning) {
          const log = member.log().slice(before)
          const error = /"level":"fatal".*?"error":("(?:[^"\\]|\\.)*")/.exec(log)?.[1] ?? '""'
          return { kind: 'refused', error: JSON.parse(error) as string, log } as const
        }
        const { ok } = await fetch(`${member.clientUrl}/health`)
        return ok && ({ kind: 'runs' } as const)
      },
      ENDS_WITHIN_MS,
    )
  }

  async function expectMended(damage: () => void): Promise<void> {
    expect(await startWith(damage)).toEqual({ kind: 'runs' })
    expect((await cluster.hashes()).size).toBe(1)
  }

  async function expectRefused(damage: () => void, why: RegExp): Promise<void> {
    const outcome = await startWith(damage)
    if (outcome.kind === 'runs') throw new Error('it runs all the same')
    expect(outcome.error).toMatch(why)
    const code = /\[([A-Z_]+)\]$/.exec(outcome.error)?.[1]
    if (code !== undefined)
      expect(outcome.log).toContain(`"code":"${code}","advice":"replace-member"`)
  }

  test('starts if nothing is corrupt', () => expectMended(() => undefined))

  describe('in the WAL', () => {
    const tail = (bytes: number): number => usedBytes(newest(wal(), /\.wal$/)) - bytes

    test('repairs a torn write, and keeps a copy', async () => {
      await expectMended(() => {
        const path = newest(wal(), /\.wal$/)
        const used = readFileSync(path).subarray(0, tail(0))
        writeFileSync(path, Buffer.concat([used, tornRecord(), Buffer.alloc(100, 'x')]))
      })
      expect(filesOf(wal(), /\.broken$/)).toHaveLength(1)
    })

    test('fails to start if acknowledged records that the backend has are truncated', () =>
      expectRefused(
        () => truncateSync(newest(wal(), /\.wal$/), tail(120_000)),
        /^wal: the log ends/,
      ))

    test('fails to start after a flipped bit', () =>
      expectRefused(() => flipInLog(wal(), 90_000), /\(.*\.wal at offset \d+\)/))

    test('fails to start with a backend but no WAL file', () =>
      expectRefused(() => rmSync(newest(wal(), /\.wal$/)), /^wal: file not found: no log in .*wal/))
  })

  describe('in the snapshot directory', () => {
    test('replays the WAL from its beginning if no snapshot file is left', () =>
      expectMended(() => {
        for (const path of filesOf(snap(), SNAPSHOT)) rmSync(path)
      }))
  })

  describe('in the backend', () => {
    test('fails to start without a backend if the WAL starts at a snapshot', () =>
      expectRefused(
        () => rmSync(store(), { recursive: true }),
        /^database file \(leveldb index 0\) does not match/,
      ))

    test('repairs or rejects a flipped bit at the start of a LevelDB log', () =>
      expectMendedOrRefused((path) => flip(path, 20)))

    test('a backend older than the snapshot is rolled forward from the WAL, or refused', () =>
      expectMendedOrRefused(() => {
        rmSync(store(), { recursive: true })
        cpSync(earlierStore, store(), { recursive: true })
      }))

    const segment = (): string => newest(join(store(), 'segments'), /\.seg$/)

    test('a segment cut short is completed from the WAL, or refused', () =>
      expectMendedOrRefused(() => truncateSync(segment(), statSync(segment()).size - 3000)))

    test('fails to start after a flipped bit in the open segment', () =>
      expectRefused(
        () => flip(segment(), 1000),
        /^store: .*\.seg at offset 16: a row has a wrong checksum; replace this member/,
      ))

    async function expectMendedOrRefused(damage: (path: string) => void): Promise<void> {
      const outcome = await startWith(() => damage(newest(store(), /\.log$/)))
      if (outcome.kind === 'refused') expect(outcome.error).toMatch(/\[BACKEND_(BEHIND|CORRUPT)\]$/)
      else expect((await cluster.hashes()).size).toBe(1)
    }
  })

  test('does not bootstrap again after losing its disk', () =>
    expectRefused(
      () => rmSync(join(member.dataDir, 'member'), { recursive: true }),
      /has already been bootstrapped, but its data is missing: replace it/,
    ))

  test('serves nothing if two of three are corrupt, and each reports why', async () => {
    const [first, second] = cluster.members
    if (first === undefined || second === undefined) throw new Error('no members')
    await member.kill()
    restore()
    await first.kill()
    for (const { dataDir } of [first, member]) {
      const path = newest(join(dataDir, 'member', 'wal'), /\.wal$/)
      flip(path, insideValue(path, 5000))
    }
    for (const damaged of [first, member]) {
      damaged.start()
      await until('it ends', () => !damaged.isRunning)
      expect(damaged.log(3000)).toMatch(/crc mismatch \(.*\.wal at offset \d+\)/)
    }
    const client = new V3Client(second.clientUrl)
    await expect(client.put('more', 'x', 2000)).rejects.toThrow()
    client.close()
  })
})
