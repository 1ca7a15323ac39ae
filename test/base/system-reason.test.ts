// Goal: system errors have the same text as in etcd. Method: Go's text for the same codes, and
// errors without a code.
import { expect, test } from 'vitest'
import { systemReason } from '../../src/base/system-reason.js'

test("a known error code has Go's text, and anything else has none", () => {
  const reasons = ['ENOSPC', 'EACCES', 'EWHAT', 28].map((code) =>
    systemReason(Object.assign(new Error('x'), { code })),
  )
  expect(reasons).toEqual(['no space left on device', 'permission denied', undefined, undefined])
  expect([new Error('x'), undefined, null, 'ENOSPC'].map(systemReason)).toEqual(
    Array.from({ length: 4 }, () => undefined),
  )
})
