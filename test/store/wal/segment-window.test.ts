// Goal: reading a WAL through a window gives the same content, end and errors as reading it whole.
// Method: segments with records of many lengths, randomly corrupted or truncated, read through
// windows of one or two sectors.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { listSegments, replaySegments } from '../../../src/store/wal/replay.js'
import { SegmentWindow } from '../../../src/store/wal/segment-window.js'
import type { MemoryDisk } from './memory-disk.js'
import { diskWith, OPENING, pathOf, records } from './segment-bytes.js'
import { BEGINNING, DIRECTORY, shown } from './wal-under-test.js'

function outcome(disk: MemoryDisk, windowBytes: number): unknown {
  try {
    const options = { disk, directory: DIRECTORY, from: BEGINNING, windowBytes }
    const { contents, end } = replaySegments(options, listSegments(disk, DIRECTORY))
    return { ...contents, entries: shown(contents.entries), end }
  } catch (error) {
    return String(error)
  }
}

const harm = fc.record({
  kind: fc.constantFrom('none', 'flip', 'cut', 'zeros', 'lost sector'),
  segment: fc.nat(1),
  place: fc.nat(20_000),
})

test('the result does not depend on the window size', () => {
  const lengths = fc.array(fc.oneof(fc.nat(40), fc.nat(1500)), { maxLength: 12 })
  fc.assert(
    fc.property(lengths, lengths, fc.nat(1500), harm, (first, second, zeros, harmed) => {
      const entries = [...first, ...second].map((length, at) =>
        records.entry(at + 1, 1, String.fromCharCode(65 + at).repeat(length)),
      )
      const disk = diskWith(
        [...OPENING, ...entries.slice(0, first.length)],
        [records.chain, records.metadata(), ...entries.slice(first.length), new Uint8Array(zeros)],
      )
      const content = disk.content(pathOf(harmed.segment))
      const { bytes } = content
      const at = harmed.place % bytes.length
      const sector = at - (at % 512)
      if (harmed.kind === 'flip') bytes[at] = (bytes[at] as number) ^ 0x41
      if (harmed.kind === 'cut') content.bytes = bytes.slice(0, at)
      if (harmed.kind === 'zeros') bytes.fill(0, at - (at % 8), at + 8)
      if (harmed.kind === 'lost sector') bytes.fill(0, sector, sector + 512)
      const whole = outcome(disk, 1 << 20)
      for (const size of [1, 520, 1024]) expect(outcome(disk, size)).toEqual(whole)
    }),
    { numRuns: 500 },
  )
})

test('a file truncated during the read ends at its new length', () => {
  const disk = diskWith([new Uint8Array(2000).fill(7)])
  const window = new SegmentWindow(disk, 512)
  window.open(pathOf(0))
  disk.content(pathOf(0)).bytes = new Uint8Array(700)
  expect([window.seek(600, 1000), window.start, window.bytes.length]).toEqual([88, 512, 188])
})
