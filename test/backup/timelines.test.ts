// Goal: the surviving history in an archive is found, and is never mixed with an abandoned one.
// Method: lists of file names, as written by members whose directories were rolled back or copied.
import { expect, test } from 'vitest'
import {
  groupBackupFiles,
  logName,
  positionName,
  startName,
  storeName,
} from '../../src/backup/file-names.js'
import { type ChainEnds, findTimelines } from '../../src/backup/timelines.js'

const [one, copy] = ['ab1.00000001', 'ab1.00000002']
const [a, b, c] = ['0000000a', '0000000b', '0000000c']
const log = (chain: string, first: number, last: number, member = one, setMs = 0) =>
  logName({ member, chain, first, last, setMs })
const store = (chain: string, index: number, member = one) => [
  storeName(member, index * 1000),
  positionName({ member, chain, index, timeMs: index * 1000, revision: index, setMs: 0 }),
]
const start = (chain: string, parent: string, last: number, member = one) =>
  startName({ member, chain, parent, last, hasGap: false })

/** What a restore applies, as chain:first-last. */
function linesOf(
  names: readonly string[],
  seen: Readonly<Record<string, ChainEnds>> = {},
  only?: Parameters<typeof findTimelines>[2],
): readonly string[] {
  const lines = findTimelines(groupBackupFiles(names), new Map(Object.entries(seen)), only)
  return lines
    .filter(({ isAbandoned }) => !isAbandoned)
    .map(({ logs }) =>
      logs
        .map(({ chain, first, last, to }) => `${chain.at(-1)}:${first}-${Math.min(last, to)}`)
        .join(),
    )
}

test('after two rollbacks, the last chain continues from the state that it started from', () => {
  const names = [...store(a, 3), log(a, 4, 10), log(a, 11, 20)]
  const [second, third] = [start(b, a, 10), start(c, b, 13)]
  const all = [...names, second, log(b, 11, 13), log(b, 14, 30), third, log(c, 14, 16)]
  const [left, leftTwice] = [{ [`${one}-${a}`]: 20 }, { [`${one}-${a}`]: 20, [`${one}-${b}`]: 30 }]
  expect(linesOf(all, { [second]: left, [third]: leftTwice })).toEqual(['a:4-10,b:11-13,c:14-16'])
  const abandoned = linesOf(all, { [second]: left, [third]: leftTwice }, { member: one, chain: a })
  expect(abandoned).toEqual(['a:4-10,a:11-20'])
})

test('two copies of a directory that both continued are two histories', () => {
  const begun = start(b, a, 10, copy)
  const names = [...store(a, 3), log(a, 4, 10), log(a, 11, 20), begun, log(b, 11, 15, copy)]
  expect(linesOf(names, { [begun]: { [`${one}-${a}`]: 20 } })).toEqual(['a:4-10,b:11-15'])
  expect(linesOf(names, { [begun]: { [`${one}-${a}`]: 12 } })).toEqual([
    ...['a:4-10,a:11-20', 'a:4-10,b:11-15'],
  ])
})

test('chains from version 0.2.0, which have no start records, are linked only if nothing was abandoned', () => {
  // After a gap, the next chain starts with a full backup.
  const gap = [...store(a, 3), log(a, 4, 10), ...store(b, 30), log(b, 31, 40)]
  expect(linesOf(gap)).toEqual(['a:4-10,b:31-40'])
  // The point of divergence is unknown: 0.2.0 omitted the entries after it.
  const putBack = [...store(a, 3), log(a, 4, 10), log(a, 11, 20), ...store(b, 15), log(b, 16, 18)]
  expect(linesOf(putBack)).toEqual(['a:4-10,a:11-20', 'b:16-18'])
  expect(linesOf(putBack, {}, { member: one, chain: b })).toEqual(['b:16-18'])
  const copied = [...store(a, 3), log(a, 4, 20), ...store(a, 14, copy), log(a, 15, 18, copy)]
  expect(linesOf(copied, {}, { member: copy, chain: undefined })).toEqual(['a:15-18'])
})

test('each member of a cluster has its own history', () => {
  const other = 'cd2.00000003'
  const names = [...store(a, 3), log(a, 4, 10), ...store(b, 5, other), log(b, 6, 9, other)]
  expect(linesOf(names)).toEqual(['a:4-10', 'b:6-9'])
})

test('a chain after a gap stays in its timeline if its parent has expired', () => {
  const afterGap = startName({ member: one, chain: c, parent: b, last: 25, hasGap: true })
  const names = [...store(a, 3), log(a, 4, 10), afterGap, ...store(c, 30), log(c, 31, 40)]
  expect(linesOf(names)).toEqual(['a:4-10,c:31-40'])
})

test('a gap keeps the files from before a crash, but not those from before a rollback', () => {
  const gap = (parent: string) =>
    startName({ member: one, chain: c, parent, last: 10, hasGap: true })
  const names = [...store(a, 3), log(a, 4, 10), log(a, 11, 20), ...store(c, 30), log(c, 31, 40)]
  const seen = { [gap(a)]: { [`${one}-${a}`]: 20 }, [gap(b)]: { [`${one}-${a}`]: 20 } }
  expect(linesOf([...names, gap(a)], seen)).toEqual(['a:4-10,a:11-20,c:31-40'])
  expect(linesOf([...names, start(b, a, 10), gap(b)], seen)).toEqual(['a:4-10,c:31-40'])
})

test('a snapshot before a gap is not abandoned if the next chain overlaps it', () => {
  // The member was killed after the snapshot at 20, and archives again from entry 16.
  const gap = startName({ member: one, chain: b, parent: a, last: 10, hasGap: true })
  const names = [...store(a, 3), log(a, 4, 10), ...store(a, 20), gap, log(b, 16, 25)]
  const seen = new Map([[gap, { [`${one}-${a}`]: 20 }]])
  const timelines = findTimelines(groupBackupFiles(names), seen)
  expect(timelines).toMatchObject([{ chain: b, positions: [{ index: 3 }, { index: 20 }] }])
})
