// A container's CPU count comes from its cgroup quota, in cgroup v1 and v2.
import { expect, test } from 'vitest'
import { cpuCount } from '../../../src/platform/process/cpu-count.js'

const files = (texts: Record<string, string>) => (path: string) =>
  texts[path.split('/').at(-1) ?? '']

test("the CPU count is the smaller of the machine's and the container's", () => {
  expect(cpuCount(8, files({}))).toBe(8)
  expect(cpuCount(8, files({ 'cpu.max': 'max 100000' }))).toBe(8)
  expect(cpuCount(8, files({ 'cpu.max': '250000 100000' }))).toBe(2.5)
  expect(cpuCount(2, files({ 'cpu.max': '400000 100000' }))).toBe(2)
  const old = { 'cpu.cfs_quota_us': '300000', 'cpu.cfs_period_us': '100000' }
  expect(cpuCount(8, files(old))).toBe(3)
  expect(cpuCount(8, files({ ...old, 'cpu.cfs_quota_us': '-1' }))).toBe(8)
})
