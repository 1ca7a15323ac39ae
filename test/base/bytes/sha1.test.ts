// Goal: ids are derived as in etcd. Method: the example digest of FIPS 180-4.
import { expect, test } from 'vitest'
import { sha1Id } from '../../../src/base/bytes/sha1.js'

test('an id is the first 8 bytes, most significant first', () => {
  expect(sha1Id(new TextEncoder().encode('abc'))).toBe(0xa9993e364706816an)
})
