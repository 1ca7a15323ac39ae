// The processors of a container are those that its control group lets it use, in either version of the kernel's files.
import { expect, test } from 'vitest'
import { cpuCount } from '../../../src/platform/process/cpu-count.js'

const files = (texts: Record<string, string>) => (path: string) =>
  texts[path.split('/').at(-1) ?? '']

test('the smaller of machine and container counts', () => {
  expect(cpuCount(8, files({}))).toBe(8)
  expect(cpuCount(8, files({ 'cpu.max': 'max 100000' }))).toBe(8)
  expect(cpuCount(8, files({ 'cpu.max': '250000 100000' }))).toBe(2.5)
  expect(cpuCount(2, files({ 'cpu.max': '400000 100000' }))).toBe(2)
  const old = { 'cpu.cfs_quota_us': '300000', 'cpu.cfs_period_us': '100000' }
  expect(cpuCount(8, files(old))).toBe(3)
  expect(cpuCount(8, files({ ...old, 'cpu.cfs_quota_us': '-1' }))).toBe(8)
})
