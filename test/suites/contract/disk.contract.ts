/**
 * What every implementation of Disk guarantees. A disk that can lose power says so with `powerLoss`; on one that cannot,
 * those tests are skipped.
 */
import { describe, expect, type TestContext, test } from 'vitest'
import type { Disk, DiskError, DiskFile } from '../../../src/ports/disk.js'

export interface DiskUnderTest {
  readonly disk: Disk
  /** An empty directory of the disk, durable already. */
  readonly root: string
  /** Loses everything that is not durable; open files are gone. */
  readonly powerLoss?: () => void
  /** Removes what the test created. */
  readonly cleanUp: () => void
}

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
const DURABLE = { create: true, isDurable: true }

const written = (file: DiskFile, text: string, offset: number): Promise<DiskError | undefined> =>
  new Promise((resolve) => file.write(bytesOf(text), offset, resolve))

const codeOf = (work: () => unknown): string | undefined => {
  try {
    work()
    return undefined
  } catch (error) {
    return (error as DiskError).code
  }
}

export function diskContract(name: string, create: () => DiskUnderTest): void {
  const onDisk = (work: (under: DiskUnderTest) => Promise<void> | void) => async () => {
    const under = create()
    try {
      await work(under)
    } finally {
      under.cleanUp()
    }
  }

  describe(`disk: ${name}`, () => {
    test(
      'a write completes asynchronously, and can be read back',
      onDisk(async ({ disk, root }) => {
        const file = disk.open(`${root}/a`, DURABLE)
        let hasReturned = false
        const done = new Promise<boolean>((resolve) => {
          file.write(bytesOf('hello'), 0, (error) => resolve(error === undefined && hasReturned))
        })
        hasReturned = true
        expect(await done).toBe(true)
        expect(file.bytes).toBe(5)
        file.writeSync(bytesOf('J'), 0)
        expect(textOf(disk.read(`${root}/a`))).toBe('Jello')
        expect(Object.getPrototypeOf(disk.read(`${root}/a`))).toBe(Uint8Array.prototype)
        expect(file.path).toBe(`${root}/a`)
        file.close()
      }),
    )

    test(
      'a partial read ends at the end of the file',
      onDisk(({ disk, root }) => {
        const file = disk.open(`${root}/a`, DURABLE)
        file.writeSync(bytesOf('hello'), 0)
        file.close()
        const parts = [0, 3, 5, 9].map((offset) => {
          const target = bytesOf('.....')
          return `${disk.readInto(`${root}/a`, offset, target.subarray(1, 4))} ${textOf(target)}`
        })
        expect(parts).toEqual(['3 .hel.', '2 .lo..', '0 .....', '0 .....'])
        expect(codeOf(() => disk.readInto(`${root}/b`, 0, new Uint8Array(0)))).toBe('NOT_FOUND')
      }),
    )

    test(
      'an asynchronous read ends at the end of the file, and reports a missing file',
      onDisk(async ({ disk, root }) => {
        const file = disk.open(`${root}/a`, DURABLE)
        file.writeSync(bytesOf('hello'), 0)
        file.close()
        const read = (name: string, offset: number, target = bytesOf('...')) =>
          new Promise((resolve) =>
            disk.readIntoAsync(`${root}/${name}`, offset, target, (error, count) =>
              resolve(error?.code ?? `${count} ${textOf(target)}`),
            ),
          )
        const reads = [read('a', 0), read('a', 3), read('a', 9), read('a', 0, bytesOf(''))]
        expect(await Promise.all(reads)).toEqual(['3 hel', '2 lo.', '0 ...', '0 '])
        expect(await read('b', 0)).toBe('NOT_FOUND')
      }),
    )

    test(
      'gaps, zero-filled ranges and extensions read as zeros',
      onDisk(async ({ disk, root }) => {
        const file = disk.open(`${root}/a`, DURABLE)
        expect(await written(file, 'x', 3)).toBeUndefined()
        expect([...disk.read(`${root}/a`)]).toEqual([0, 0, 0, 120])
        expect(await written(file, 'yyyyyy', 0)).toBeUndefined()
        await new Promise((resolve) => file.fillZeros(2, 3_000_000, resolve))
        expect(file.bytes).toBe(3_000_000)
        const content = disk.read(`${root}/a`)
        expect(textOf(content.subarray(0, 2))).toBe('yy')
        expect(content.subarray(2).every((byte) => byte === 0)).toBe(true)
        file.truncate(1)
        file.sync()
        file.truncate(4)
        expect([...disk.read(`${root}/a`)]).toEqual([121, 0, 0, 0])
        expect(file.bytes).toBe(4)
        file.close()
      }),
    )

    test(
      'opening keeps the content, and creating truncates it',
      onDisk(async ({ disk, root }) => {
        const first = disk.open(`${root}/a`, DURABLE)
        await written(first, 'kept', 0)
        first.close()
        const second = disk.open(`${root}/a`, { create: false, isDurable: false })
        expect(second.bytes).toBe(4)
        second.close()
        const third = disk.open(`${root}/a`, DURABLE)
        expect(third.bytes).toBe(0)
        third.close()
        expect(disk.stat(`${root}/a`)).toEqual({ kind: 'file', bytes: 0 })
        expect(disk.stat(`${root}/a/below/it`)).toBeUndefined()
      }),
    )

    test(
      'a discarded file is not listed, and a directory is synced asynchronously',
      onDisk(async ({ disk, root }) => {
        disk.makeDirectory(`${root}/d`)
        disk.open(`${root}/d/a`, DURABLE).close()
        disk.discard(`${root}/d/a`)
        expect(disk.list(`${root}/d`)).toEqual([])
        const synced = (path: string) => new Promise((done) => disk.syncDirectoryAsync(path, done))
        expect(await synced(`${root}/d`)).toBeUndefined()
        expect(await synced(`${root}/absent`)).toMatchObject({ code: 'NOT_FOUND' })
      }),
    )

    test(
      'a file is created, truncated and renamed off the main thread',
      onDisk(async ({ disk, root }) => {
        const rename = () => new Promise((done) => disk.renameAsync(`${root}/a`, `${root}/b`, done))
        disk.open(`${root}/unused`, { ...DURABLE, isLazy: true }).close()
        const file = disk.open(`${root}/a`, { ...DURABLE, isLazy: true })
        expect(
          await new Promise((done) => file.write(Uint8Array.of(1, 2), 0, done)),
        ).toBeUndefined()
        expect(await new Promise((done) => file.truncateAsync(1, done))).toBeUndefined()
        expect(file.bytes).toBe(1)
        file.close()
        expect(await rename()).toBeUndefined()
        expect([...disk.read(`${root}/b`)]).toEqual([1])
        expect(await rename()).toMatchObject({ code: 'NOT_FOUND' })
      }),
    )

    test(
      'directories are listed in order, created with their parents and removed recursively',
      onDisk(({ disk, root }) => {
        disk.makeDirectory(`${root}/d/e`)
        disk.makeDirectory(`${root}/d/e`)
        for (const file of ['b', 'C', 'a']) disk.open(`${root}/d/${file}`, DURABLE).close()
        disk.syncDirectory(`${root}/d`)
        expect(disk.list(`${root}/d`)).toEqual(['C', 'a', 'b', 'e'])
        expect(disk.stat(`${root}/d`)?.kind).toBe('directory')
        disk.removeTree(`${root}/d`)
        disk.removeTree(`${root}/d`)
        expect(disk.stat(`${root}/d`)).toBeUndefined()
        expect(disk.list(root)).toEqual([])
      }),
    )

    test(
      'a rename replaces a file, and moves what a directory holds',
      onDisk(async ({ disk, root }) => {
        const file = disk.open(`${root}/a`, DURABLE)
        await written(file, 'one', 0)
        disk.open(`${root}/b`, DURABLE).close()
        disk.rename(`${root}/a`, `${root}/b`)
        await written(file, 'two', 3)
        file.close()
        expect(textOf(disk.read(`${root}/b`))).toBe('onetwo')
        disk.makeDirectory(`${root}/d`)
        disk.rename(`${root}/b`, `${root}/d/c`)
        disk.rename(`${root}/d`, `${root}/moved`)
        expect(disk.list(root)).toEqual(['moved'])
        expect(textOf(disk.read(`${root}/moved/c`))).toBe('onetwo')
      }),
    )

    test(
      'a missing file gives NOT_FOUND with its path',
      onDisk(({ disk, root }) => {
        const path = `${root}/none`
        expect(disk.stat(path)).toBeUndefined()
        expect(codeOf(() => disk.read(path))).toBe('NOT_FOUND')
        expect(codeOf(() => disk.list(path))).toBe('NOT_FOUND')
        expect(codeOf(() => disk.remove(path))).toBe('NOT_FOUND')
        expect(codeOf(() => disk.rename(path, `${root}/b`))).toBe('NOT_FOUND')
        expect(codeOf(() => disk.open(path, { create: false, isDurable: true }))).toBe('NOT_FOUND')
        expect(() => disk.read(path)).toThrow(path)
      }),
    )

    test(
      'a lock is held by one open file at a time, until that is closed',
      onDisk(({ disk, root }) => {
        const one = disk.open(`${root}/a`, DURABLE)
        const two = disk.open(`${root}/a`, { create: false, isDurable: false })
        const outcome = one.tryLock()
        if (outcome === 'unsupported') return
        expect(outcome).toBe('locked')
        expect(two.tryLock()).toBe('held')
        one.close()
        expect(two.tryLock()).toBe('locked')
        two.close()
      }),
    )

    const onPowerLoss =
      (work: (under: Required<DiskUnderTest>) => Promise<void>) => async (t: TestContext) => {
        const under = create()
        const { powerLoss } = under
        try {
          if (powerLoss === undefined) t.skip('this disk cannot lose power')
          else await work({ ...under, powerLoss })
        } finally {
          under.cleanUp()
        }
      }

    test(
      'durable writes survive a power loss, and names do once their directory is synced',
      onPowerLoss(async ({ disk, root, powerLoss }) => {
        const file = disk.open(`${root}/a`, DURABLE)
        disk.syncDirectory(root)
        await written(file, 'durable', 0)
        const lazy = disk.open(`${root}/b`, { create: true, isDurable: false })
        await written(lazy, 'synced', 0)
        lazy.sync()
        disk.syncDirectory(root)
        powerLoss()
        expect(textOf(disk.read(`${root}/a`))).toBe('durable')
        expect(textOf(disk.read(`${root}/b`))).toBe('synced')
      }),
    )

    test(
      'a rename is atomic, and durable once its directory is synced',
      onPowerLoss(async ({ disk, root, powerLoss }) => {
        const writeWhole = async (name: string, text: string): Promise<void> => {
          const file = disk.open(`${root}/${name}`, DURABLE)
          await written(file, text, 0)
          file.close()
          disk.syncDirectory(root)
        }
        await writeWhole('a', 'old')
        await writeWhole('new', 'newer')
        disk.rename(`${root}/new`, `${root}/a`)
        powerLoss()
        expect(['old', 'newer']).toContain(textOf(disk.read(`${root}/a`)))
        await writeWhole('new', 'newest')
        disk.rename(`${root}/new`, `${root}/a`)
        disk.syncDirectory(root)
        powerLoss()
        expect(textOf(disk.read(`${root}/a`))).toBe('newest')
        expect(disk.list(root)).toEqual(['a'])
      }),
    )

    test(
      'a power loss keeps durable data, and releases locks',
      onPowerLoss(async ({ disk, root, powerLoss }) => {
        const file = disk.open(`${root}/a`, { create: true, isDurable: false })
        expect(file.tryLock()).toBe('locked')
        await written(file, 'x'.repeat(10_000), 0)
        file.sync()
        disk.syncDirectory(root)
        await written(file, 'y'.repeat(10_000), 10_000)
        powerLoss()
        const kept = textOf(disk.read(`${root}/a`))
        expect(kept.slice(0, 10_000)).toBe('x'.repeat(10_000))
        expect(kept.slice(10_000)).toMatch(/^[y\0]*$/)
        expect(disk.open(`${root}/a`, { create: false, isDurable: true }).tryLock()).toBe('locked')
      }),
    )
  })
}
