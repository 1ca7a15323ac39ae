// Goal: the large data of a snapshot goes to a file, which no failure leaves behind. Method: frames
// in chunks of an odd size, and snapshot files in a temporary directory.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { wholeBytes } from '../../../../src/base/bytes/large-bytes.js'
import { logIndex } from '../../../../src/base/ids.js'
import { ReceivedData } from '../../../../src/member/snapshot/received-data.js'
import { readSnapshotFrame } from '../../../../src/net/peer/snapshot/read-snapshot-frame.js'
import { snapshotFrame } from '../../../../src/net/peer/snapshot/snapshot-frame.js'
import { nodeDisk } from '../../../../src/platform/fs/disk.js'
import { SnapshotFiles } from '../../../../src/store/snapshot/snapshot-files.js'
import { Snapshot } from '../../../../src/wire/raftpb.js'
import { snapshotMessage } from '../messages.js'

const MESSAGE = snapshotMessage({ from: 1, to: 2, index: 7 })
const DATA = Uint8Array.from({ length: 1_500_000 }, (_, at) => at % 251)
const FRAME = Buffer.concat([...snapshotFrame(MESSAGE, DATA)])

function receiver(freeBytes = Number.POSITIVE_INFINITY) {
  const directory = mkdtempSync(join(tmpdir(), 'spool-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const snapshotFiles = new SnapshotFiles({ disk: nodeDisk, directory })
  const space = { snapshotBudgetBytes: () => freeBytes }
  const received = new ReceivedData({ snapshotFiles, space })
  async function* chunks(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += 70_001) yield bytes.subarray(at, at + 70_001)
  }
  const read = (bytes: Uint8Array) =>
    readSnapshotFrame(chunks(bytes), { spoolSnapshotData: (data) => received.spool(data) })
  return { files: () => nodeDisk.list(directory), read, received }
}

test('large data stays in a file until its snapshot has been applied', async () => {
  const { files, read, received } = receiver()
  const { message, data, rest } = await read(Buffer.concat([FRAME, Buffer.from('body')]))
  const snapshot = message.snapshot ?? Snapshot.create({})
  expect([snapshot.data.length, Buffer.from(rest).toString()]).toEqual([0, 'body'])
  expect([message.from, snapshot.metadata]).toEqual([MESSAGE.from, MESSAGE.snapshot?.metadata])
  received.keep(snapshot.metadata.index, data ?? expect.fail('the data is in memory'))
  received.discardThrough(logIndex(6))
  expect(Buffer.compare(wholeBytes(received.complete(snapshot).data), DATA)).toBe(0)
  received.discardThrough(logIndex(7))
  expect(files()).toEqual([])
})

const withLength = (length: number): Buffer => {
  const frame = Buffer.from(FRAME)
  frame.writeUInt32BE(length, 4)
  return frame
}

test.each([
  ['ends in its data', FRAME.subarray(0, 1_000_000), undefined, 'unexpected EOF'],
  ['ends in its metadata', FRAME.subarray(0, -1), undefined, 'unexpected EOF'],
  ['is shorter than its data', withLength(DATA.length), undefined, 'do not add up'],
  ['does not fit on the disk', FRAME, 1_000_000, 'no space left on device'],
])('a frame that %s leaves no file', async (_, bytes, freeBytes, reason) => {
  const { files, read } = receiver(freeBytes)
  await expect(read(bytes)).rejects.toThrow(reason)
  expect(files()).toEqual([])
})
