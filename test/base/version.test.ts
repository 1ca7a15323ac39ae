// Goal: all places that name a version agree. Method: each is compared with src/base/version.ts.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  API_VERSION,
  MIN_CLUSTER_VERSION,
  PROJECT_VERSION,
  SERVER_VERSION,
} from '../../src/base/version.js'
import { expectGolden } from '../config/golden.js'

test('the API version matches the server version, which is above the minimum cluster version', () => {
  expect(SERVER_VERSION).toMatch(/^3\.\d\.\d+$/)
  expect(SERVER_VERSION.startsWith(`${API_VERSION}.`)).toBe(true)
  expect(API_VERSION).toMatch(/^3\.\d$/)
  expect(MIN_CLUSTER_VERSION < SERVER_VERSION).toBe(true)
})

test('PROJECT_VERSION matches package.json', () => {
  const manifest = readFileSync(new URL('../../package.json', import.meta.url), 'utf8')
  expect(PROJECT_VERSION).toBe((JSON.parse(manifest) as { version: string }).version)
})

test.each([
  'README.md',
  'docs/reference/compatibility.md',
])('%s names the version of etcd', (page) => {
  const text = readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8')
  const firstVersion = /(?<=\betcd )\d+\.\d+\.\d+/
  expect(text).toMatch(firstVersion)
  expectGolden(page, text.replace(firstVersion, SERVER_VERSION))
})
