/** What the segment code relies on in `SegmentFiles`. */
import { describe, expect, test, vi } from 'vitest'
import type { KeyValueEngine } from '../../../src/ports/key-value-engine.js'
import type { SegmentFiles } from '../../../src/ports/segment-files.js'
import { promised, promisedVoid } from '../../../src/store/backend/promised.js'

export interface SegmentFilesUnderTest {
  /** Opens the same engine at each call. */
  readonly open: () => Promise<KeyValueEngine>
  /** Only where it can be simulated. */
  readonly powerLoss?: () => void
}

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

function write(files: SegmentFiles, id: number, offset: number, ...parts: string[]) {
  const chunks = parts.map((part) => Buffer.from(part))
  return promisedVoid((done) => files.write(id, chunks, offset, done))
}

const createFile = (files: SegmentFiles, id: number): Promise<unknown> =>
  promisedVoid((done) => files.create(id, done))

const read = (files: SegmentFiles, id: number, offset = 0, length = 100): Promise<string> =>
  promised<Uint8Array>((done) => files.read({ id, offset, length }, done)).then(text)

export function segmentFilesContract(name: string, create: () => SegmentFilesUnderTest): void {
  /** File 1 has `abcdef`, and file 2 has `xyz`. */
  async function filled() {
    const subject = create()
    const engine = await subject.open()
    const files = engine.segmentFiles
    expect(files.list().size).toBe(0)
    for (const id of [1, 2]) await createFile(files, id)
    await write(files, 1, 0, 'ab', '', 'cd')
    await write(files, 1, 4, 'ef')
    await write(files, 2, 0, 'xyz')
    return { ...subject, files, close: () => promisedVoid((done) => engine.close(done)) }
  }

  describe(`segment files of ${name}`, () => {
    test('reads return what was written, and less only at the end of a file', async () => {
      const { files } = await filled()
      expect(Object.fromEntries(files.list())).toEqual({ 1: 6, 2: 3 })
      expect(text(files.readSync({ id: 1, offset: 1, length: 4 }))).toBe('bcde')
      expect(text(files.readSync({ id: 1, offset: 4, length: 9 }))).toBe('ef')
      expect([await read(files, 1, 2, 3), await read(files, 2), await read(files, 2, 7)]).toEqual([
        'cde',
        'xyz',
        '',
      ])
      const spans = [2, 1, 2].map((id, offset) => ({ id, offset, length: 2 }))
      expect(text(await promised((done) => files.readMany(spans, done)))).toBe('xybcz')
    })

    test('a read into a buffer changes only its own bytes, and reports failure', async () => {
      const { files } = await filled()
      const into = Buffer.from('......')
      const span = { id: 1, offset: 1, length: 3 }
      // It may also decline if the read has been slow.
      await vi.waitUntil(() => files.tryRead(span, into, 2), 30_000)
      expect(text(into)).toBe('..bcd.')
      expect(files.tryRead({ ...span, offset: 4 }, into, 0)).toBe(false)
      expect(files.tryRead({ ...span, id: 9 }, into, 0)).toBe(false)
    })

    test('no callback is synchronous, and a missing file is an error', async () => {
      const { files } = await filled()
      for (const id of [1, 9]) {
        const span = { id, offset: 0, length: 1 }
        const failures: boolean[] = []
        const done = (failure: Error | undefined) => void failures.push(failure !== undefined)
        files.read(span, done)
        files.readMany([span], done)
        files.write(id, [Uint8Array.of(1)], 0, done)
        files.sync(id, done)
        expect(failures).toEqual([])
        await vi.waitFor(() => expect(failures).toEqual(Array(4).fill(id === 9)), 30_000)
      }
      expect(() => files.readSync({ id: 9, offset: 0, length: 1 })).toThrow(files.pathOf(9))
    })

    test('a file can be truncated and continued, or removed', async () => {
      const { files } = await filled()
      files.truncate(1, 2)
      await write(files, 1, 2, '!')
      expect(await read(files, 1)).toBe('ab!')
      files.remove(2)
      files.remove(9)
      await vi.waitFor(() => expect([...files.list().keys()]).toEqual([1]), 30_000)
    })

    test('many files can be in use at once', async () => {
      const { files } = await filled()
      const ids = Array.from({ length: 50 }, (_, at) => 10 + at)
      await Promise.all(ids.map((id) => createFile(files, id)))
      await Promise.all(ids.map((id) => write(files, id, 0, `${id}`)))
      expect(await Promise.all(ids.map((id) => read(files, id)))).toEqual(ids.map(String))
    })

    test('a synced file survives, and a closed engine no longer touches it', async () => {
      const { files, close, open, powerLoss } = await filled()
      await promisedVoid((done) => files.sync(1, done))
      await close()
      await expect(write(files, 1, 0, 'late')).rejects.toThrow('closed')
      await expect(read(files, 1)).rejects.toThrow('closed')
      await expect(createFile(files, 1)).rejects.toThrow('closed')
      expect(() => files.truncate(1, 0)).toThrow('closed')
      files.remove(1)
      powerLoss?.()
      expect(await read((await open()).segmentFiles, 1)).toBe('abcdef')
    })
  })
}
