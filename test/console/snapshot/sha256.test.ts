// Goal: the page's SHA-256 is that of Node.js. Method: every length around the ends of blocks, whole and in two parts.
import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { Sha256 } from '../../../console/snapshot/sha256.js'

test('gives the digest of any message, wherever it is cut', () => {
  for (let length = 0; length <= 200; length++) {
    const message = Uint8Array.from({ length }, (_, at) => at * 37 + length)
    const expected = createHash('sha256').update(message).digest('hex')
    for (const cut of [0, 1, 64, length >> 1]) {
      const sum = new Sha256()
      sum.add(message.subarray(0, cut))
      sum.add(message.subarray(cut))
      expect(Buffer.from(sum.end()).toString('hex')).toBe(expected)
    }
  }
})
