// Goal: a memory or CPU limit is the lowest of the process's cgroup and its visible ancestors.
// Method: directory trees with the files of cgroup v1 and v2, in the kernel's formats.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import {
  cgroupCpuLimit,
  cgroupLimitBytes,
  chargedSocketBytes,
  limitingCgroup,
} from '../../../src/platform/process/cgroup-limit.js'

const NONE = Number.POSITIVE_INFINITY
/** What cgroup v1 shows for a group without a limit. */
const V1_UNLIMITED = '9223372036854771712'
const v1 = (group: string): string => `5:cpu,cpuacct:/other\n4:memory:${group}\n0::/unified\n`

/** Returns the directory that contains `proc` and `sys`. */
function treeOf(groups: string, limits: Record<string, string>): string {
  mkdirSync('.tmp', { recursive: true })
  const root = mkdtempSync(resolve('.tmp/cgroups-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  write('proc/self/cgroup', groups)
  for (const [path, text] of Object.entries(limits)) write(`sys/fs/cgroup/${path}`, `${text}\n`)
  return root
}

test.each<[title: string, groups: string, limits: Record<string, string>, expected: number]>([
  ['v2: no limit', '0::/a/b\n', { 'a/memory.max': 'max', 'a/b/memory.max': 'max' }, NONE],
  ['v2: its own', '0::/a/b\n', { 'a/memory.max': '8192', 'a/b/memory.max': '4096' }, 4096],
  ['v2: a slice', '0::/a/b\n', { 'a/memory.max': '4096', 'a/b/memory.max': 'max' }, 4096],
  ['v2: its own throttle', '0::/a\n', { 'a/memory.max': '8192', 'a/memory.high': '4096' }, 4096],
  [
    "v2: a slice's throttle",
    '0::/a/b\n',
    { 'a/memory.high': '4096', 'a/b/memory.high': 'max' },
    4096,
  ],
  ['v2: reservations', '0::/a/b\n', { 'a/memory.low': '4096', 'a/b/memory.min': '4096' }, NONE],
  ['v2: a group without the controller', '0::/a/b\n', { 'a/memory.max': '4096' }, 4096],
  ['v2: a sibling', '0::/a/b\n', { 'a/c/memory.max': '4096' }, NONE],
  ['v2: a namespace', '0::/\n', { 'memory.max': '4096' }, 4096],
  ['v2: a group outside the namespace', '0::/../b\n', { 'memory.max': '4096' }, NONE],
  ['v2: a name with a colon', '0::/a:cri:b\n', { 'a:cri:b/memory.max': '4096' }, 4096],
  [
    'v1: a parent',
    v1('/a/b'),
    { 'memory/a/memory.limit_in_bytes': '4096', 'memory/a/b/memory.limit_in_bytes': V1_UNLIMITED },
    4096,
  ],
  [
    'v1: a reservation',
    v1('/a'),
    { 'memory/a/memory.limit_in_bytes': '8192', 'memory/a/memory.soft_limit_in_bytes': '4096' },
    8192,
  ],
  ['v1: a container', v1('/docker/1'), { 'memory/memory.limit_in_bytes': '4096' }, 4096],
  ['no cgroups', '', { 'memory.max': '4096' }, NONE],
])('%s', (_title, groups, limits, expected) => {
  expect(cgroupLimitBytes(treeOf(groups, limits))).toBe(expected)
})

test('the CPU limit is the lowest quota of a group and its ancestors', () => {
  const ofV2 = (limits: Record<string, string>) => cgroupCpuLimit(treeOf('0::/a/b\n', limits))
  expect(ofV2({ 'a/b/cpu.max': 'max 100000' })).toBe(NONE)
  expect(ofV2({ 'cpu.max': '400000 100000' })).toBe(4)
  expect(ofV2({ 'a/cpu.max': '250000 100000', 'a/b/cpu.max': '400000 100000' })).toBe(2.5)
  const ofV1 = (quota: string) =>
    cgroupCpuLimit(
      treeOf(`6:cpuset:/\n${v1('/a')}`, {
        'cpu/other/cpu.cfs_quota_us': quota,
        'cpu/other/cpu.cfs_period_us': '100000',
      }),
    )
  expect([ofV1('300000'), ofV1('-1')]).toEqual([3, NONE])
})

test.runIf(process.platform === 'linux')("the limit of the process's data segment counts", () => {
  const module = resolve(import.meta.dirname, '../../../dist/platform/process/cgroup-limit.js')
  const program = `import('${module}').then((limit) => console.log(limit.containerLimitBytes()))`
  const words = ['-c', 'ulimit -d 1000000 && exec "$0" -e "$1"', process.execPath, program]
  expect(Number(execFileSync('sh', words))).toBe(Math.min(1_024_000_000, cgroupLimitBytes()))
})

test('socket buffers are those of the cgroup v2 with the lowest limit', () => {
  const stat = (bytes: number): string => `anon 1\nsock ${bytes}\nsock_throttled 2`
  const files = { 'a/memory.max': '8192', 'a/memory.stat': stat(4096), 'a/b/memory.stat': stat(0) }
  expect(chargedSocketBytes(limitingCgroup(treeOf('0::/a/b\n', files)) ?? '')).toBe(4096)
  expect(limitingCgroup(treeOf('0::/a\n', { 'a/memory.max': 'max' }))).toBeUndefined()
  const v1Limit = { 'memory/a/memory.limit_in_bytes': '4096' }
  expect(limitingCgroup(treeOf(v1('/a'), v1Limit))).toBeUndefined()
})
