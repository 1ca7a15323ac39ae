// Goal: direct reads return the same bytes as ordinary ones. Method: unaligned spans of a real file.
import { createHash } from 'node:crypto'
import {
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { DirectReader } from '../../../src/platform/fs/direct-reader.js'

function hasDirectIo(path: string): boolean {
  try {
    closeSync(openSync(path, constants.O_DIRECT))
    return process.platform === 'linux'
  } catch {
    return false
  }
}

test('a direct read returns unaligned spans, and stops at the end of the file', async (context) => {
  mkdirSync('.tmp', { recursive: true })
  const directory = mkdtempSync('.tmp/direct-')
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const path = `${directory}/file`
  const content = createHash('shake128', { outputLength: 1_300_001 }).digest()
  writeFileSync(path, content)
  context.skip(!hasDirectIo(path), 'this file system has no direct I/O')
  const reader = new DirectReader()
  expect(await reader.read(`${path}.missing`, 0, new Uint8Array(1))).toBeUndefined()
  for (const [offset, length] of [
    [0, 16],
    [4095, 2],
    [17, 1_200_000],
    [1_299_000, 5000],
    [1_300_001, 10],
    [2_000_000, 10],
  ] as const) {
    const target = Buffer.alloc(length)
    const count = await reader.read(path, offset, target)
    expect(count).toBeDefined()
    expect(target.subarray(0, count).equals(content.subarray(offset, offset + length))).toBe(true)
  }
})
