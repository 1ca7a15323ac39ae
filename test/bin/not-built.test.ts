// Goal: starting an unbuilt program explains how to fix it. Method: a checkout and an installed
// package.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const { waysToBuild } = createRequire(import.meta.url)('../../bin/load-bundle.js')

test('the hint is to build a checkout, and to reinstall a package', () => {
  mkdirSync('.tmp', { recursive: true })
  const root = mkdtempSync(join('.tmp', 'not-built-'))
  try {
    expect(waysToBuild(root)).toContain('--ignore-scripts=false')
    mkdirSync(join(root, 'src'))
    expect(waysToBuild(root)).toContain(`cd ${root} && npm ci`)
  } finally {
    rmSync(root, { recursive: true })
  }
})
