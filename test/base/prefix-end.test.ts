// Goal: the range end of a prefix sorts directly after all its keys. Method: the same cases as in
// etcd's client.
import { expect, test } from 'vitest'
import { prefixEnd } from '../../src/base/prefix-end.js'

test.each([
  [
    [0x61, 0x2f],
    [0x61, 0x30],
  ],
  [[0x61, 0xff], [0x62]],
  [[0xff, 0xff], [0]],
  [[], [0]],
])('the end of %j is %j', (prefix, end) => {
  const given = Buffer.from(prefix)
  expect([...prefixEnd(given)]).toEqual(end)
  expect([...given]).toEqual(prefix)
})
