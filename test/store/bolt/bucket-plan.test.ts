// Goal: a database file is not much larger than its rows. Method: plans for rows of sizes that fit pages badly.
import { expect, test } from 'vitest'
import { ELEMENT_BYTES } from '../../../src/store/bolt/bolt-format.js'
import { BucketPlan, PAGE_BYTES } from '../../../src/store/bolt/bucket-plan.js'

test.each([
  10, 1400, 2100, 4100, 8200, 33_000,
])('pages with values of %i bytes are dense', (bytes) => {
  const [plan, key, count] = [new BucketPlan(), new Uint8Array(17), 2000]
  for (let row = 0; row < count; row++) plan.add(key, bytes)
  const rowBytes = count * (ELEMENT_BYTES + key.length + bytes)
  expect((plan.assignPages(0) * PAGE_BYTES) / rowBytes).toBeLessThan(1.16)
})
