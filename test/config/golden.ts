import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, relative, resolve } from 'node:path'
import { expect } from 'vitest'

const root = resolve(import.meta.dirname, '../..')

/** The failure message for a generated file of the running test that is out of date. */
export function staleMessage(path: string): string {
  const test = relative(root, expect.getState().testPath ?? '')
  return `${path} is out of date. To regenerate it, run: UPDATE_GOLDEN=1 npx vitest run ${test}\n`
}

/** Expects that the repository's file at `path` has `text`. UPDATE_GOLDEN=1 writes it first. */
export function expectGolden(path: string, text: string): void {
  const file = resolve(root, path)
  if (process.env.UPDATE_GOLDEN === '1') {
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text)
  }
  expect(existsSync(file) ? readFileSync(file, 'utf8') : '', staleMessage(path)).toBe(text)
}
