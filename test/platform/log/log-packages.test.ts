// Goal: --log-package-levels keeps working when source files move. Method: the table of paths is
// compared with src/, and call sites are looked up in it.
import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { logPackageOf, PACKAGE_BY_PATH } from '../../../src/platform/log/log-packages.js'

const src = new URL('../../../src/', import.meta.url)

test('every path in the table exists', () => {
  const missing = [...PACKAGE_BY_PATH.keys()].filter((path) => !existsSync(new URL(path, src)))
  expect(missing).toEqual([])
})

test.each([
  ['net/peer/any/depth.ts:1', 'rafthttp'],
  ['api/v2/any.ts:1', 'etcdserver/api/v2http'],
  ['api/v2/auth-store.ts:1', 'etcdserver/auth'],
  ['net/peerless.ts:1', 'etcdserver'],
  [undefined, 'etcdserver'],
])('a line from %s belongs to %s', (callSite, name) => {
  expect(logPackageOf('message', callSite)).toBe(name)
})
