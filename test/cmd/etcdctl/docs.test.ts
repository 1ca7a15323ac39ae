// Goal: docs/reference/etcdctl.md has every command and flag. Method: it is what tools/generate/etcdctl-docs.ts writes; UPDATE_GOLDEN=1 rewrites it.
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'
import { etcdctlPage } from '../../../tools/generate/etcdctl-docs.js'

test('docs/reference/etcdctl.md is up to date with the commands', () => {
  const path = join(resolve(import.meta.dirname, '../../..'), 'docs/reference/etcdctl.md')
  if (process.env.UPDATE_GOLDEN === '1') writeFileSync(path, etcdctlPage())
  expect(readFileSync(path, 'utf8')).toBe(etcdctlPage())
})
