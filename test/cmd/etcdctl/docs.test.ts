// Goal: docs/reference/etcdctl.md has every command and flag. Method: it is what tools/generate/etcdctl-docs.ts writes; UPDATE_GOLDEN=1 rewrites it.
import { test } from 'vitest'
import { etcdctlPage } from '../../../tools/generate/etcdctl-docs.js'
import { expectGolden } from '../../config/golden.js'

test('docs/reference/etcdctl.md is up to date with the commands', () => {
  expectGolden('docs/reference/etcdctl.md', etcdctlPage())
})
