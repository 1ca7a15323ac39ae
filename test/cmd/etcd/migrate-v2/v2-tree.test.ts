// Goal: a v2 tree is converted to the right v3 keys. Method: v2 API responses, and the resulting
// keys, deadlines and transactions.
import { expect, test } from 'vitest'
import { changesTowards } from '../../../../src/cmd/etcd/migrate-v2/changes.js'
import { flattenTree, type Item } from '../../../../src/cmd/etcd/migrate-v2/v2-tree.js'

const AT = 1_000_000

const tree = {
  dir: true,
  nodes: [
    { key: '/plain', value: 'é', modifiedIndex: 3 },
    { key: '/brief', value: 'x', ttl: 9, modifiedIndex: 4 },
    { key: '/empty', dir: true, modifiedIndex: 5 },
    {
      key: '/session',
      dir: true,
      ttl: 20,
      modifiedIndex: 12,
      nodes: [
        { key: '/session/a', value: '', modifiedIndex: 6 },
        { key: '/session/b', value: 'b', ttl: 5, modifiedIndex: 15 },
        {
          key: '/session/in',
          dir: true,
          modifiedIndex: 8,
          nodes: [{ key: '/session/in/c', value: 'c', ttl: 90, modifiedIndex: 9 }],
        },
      ],
    },
  ],
} as const

test('keys with invalid UTF-8 in their name or value are reported as altered', () => {
  const nodes = [
    { key: '/a', value: 'x\udc80' },
    { key: '/b\udc80', value: 'x' },
    { key: '/c', value: '\ufffd' },
  ]
  const { items, altered } = flattenTree({ dir: true, nodes }, { readAtMs: AT, cut: '' })
  expect([...items.values()].map(({ key, value }) => key + value)).toEqual([
    ...['/ax\ufffd', '/b\ufffdx', '/c\ufffd'],
  ])
  expect(altered).toEqual(['/a', '/b\ufffd'])
})

test('files become keys, and inherit the TTL and refresh index of their directory', () => {
  const { items, emptyDirectories } = flattenTree(tree, { readAtMs: AT, cut: '' })
  expect([...items.values()]).toEqual([
    { key: '/plain', value: 'é', index: 3, deadlineMs: undefined },
    { key: '/brief', value: 'x', index: 4, deadlineMs: AT + 9000 },
    { key: '/session/a', value: '', index: 12, deadlineMs: AT + 20_000 },
    { key: '/session/b', value: 'b', index: 15, deadlineMs: AT + 5000 },
    { key: '/session/in/c', value: 'c', index: 12, deadlineMs: AT + 20_000 },
  ])
  expect(emptyDirectories).toEqual(['/empty'])
})

test('the prefix is stripped from the keys', () => {
  const [, , , session] = tree.nodes
  const { items } = flattenTree(session, { readAtMs: AT, cut: '/session' })
  expect([...items.keys()]).toEqual(['/a', '/b', '/in/c'])
})

test('excessively nested directories are rejected', () => {
  let node: object = { key: '/x', value: '' }
  for (let depth = 0; depth < 2100; depth += 1) node = { key: '/d', dir: true, nodes: [node] }
  expect(() => flattenTree(node, { readAtMs: AT, cut: '' })).toThrow('nest deeper')
})

const item = (key: string, index: number, value = ''): Item => ({
  key,
  value,
  index,
  deadlineMs: undefined,
})
const itemsOf = (...list: Item[]): Map<string, Item> => new Map(list.map((one) => [one.key, one]))

test('only changed keys and keys with an uncertain outcome are written', () => {
  const copied = new Map([
    ['same', { index: 1, revision: 10 }],
    ['newer', { index: 1, revision: 10 }],
    ['doubtful', { index: 1, revision: undefined }],
    ['gone', { index: 1, revision: 11 }],
    ['goneAndDoubtful', { index: 1, revision: undefined }],
  ])
  const wanted = itemsOf(item('same', 1), item('newer', 2), item('doubtful', 1), item('new', 5))
  expect(changesTowards(wanted, copied)).toEqual([
    { kind: 'delete', key: 'gone', revision: 11 },
    { kind: 'delete', key: 'goneAndDoubtful', revision: undefined },
    { kind: 'put', item: item('newer', 2) },
    { kind: 'put', item: item('doubtful', 1) },
    { kind: 'put', item: item('new', 5) },
  ])
})
