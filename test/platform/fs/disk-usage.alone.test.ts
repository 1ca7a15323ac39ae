// Goal: a wrong report of the file system does not make a disk count as full. Method: the real report with single
// fields changed, and real allocations. test/suites/crash/full-disk.test.ts covers disks that are really full.
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { afterAll, expect, test, vi } from 'vitest'
import { diskUsage } from '../../../src/platform/fs/disk-usage.js'

const report = vi.hoisted(() => ({ fields: {} }))
vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>()
  return { ...fs, statfsSync: (path: string) => ({ ...fs.statfsSync(path), ...report.fields }) }
})

mkdirSync('.tmp', { recursive: true })
const directory = mkdtempSync('.tmp/disk-usage-')
afterAll(() => rmSync(directory, { recursive: true }))

const BASE = { type: 0, bsize: 10, frsize: undefined, blocks: 9, bfree: 5, bavail: 3, files: 0 }

test.each([
  ['what unprivileged users may write', {}, 30],
  ['in units of frsize', { frsize: 2 }, 6],
  ['the reserved blocks, if they can be allocated', { bavail: 0 }, 50],
  ['unknown, if a full disk accepts data', { bavail: 0, bfree: 0 }, Number.POSITIVE_INFINITY],
  ['not limited by inodes, if a file can be created', { files: 9, ffree: 0 }, 30],
  ['none, if the last inodes are in use', { files: 9, ffree: 1 }, 0],
])('free space is %s', (_, fields, freeBytes) => {
  report.fields = { ...BASE, ...fields }
  expect(diskUsage(directory).freeBytes).toBe(freeBytes)
  expect(readdirSync(directory)).toEqual([])
})
