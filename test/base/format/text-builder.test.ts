// Goal: text that is built in groups of parts equals text that is built at once. Method: compare
// with `join` and `replace`, at lengths around the size of a group.
import { expect, test } from 'vitest'
import { replaceEach, TextBuilder } from '../../../src/base/format/text-builder.js'

const COUNTS = [0, 1, 4095, 4096, 4097, 10_000]

test.each(COUNTS)('joins %d parts in order', (count) => {
  const parts = Array.from({ length: count }, (_, at) => `${at}\udcff`)
  const builder = new TextBuilder()
  for (const part of parts) builder.add(part)
  expect(builder.text()).toBe(parts.join(''))
})

test.each(COUNTS)('replaces the matches in %d repetitions', (count) => {
  const text = `+${'\u{1f600}++%41\udcff'.repeat(count)}end`
  const replace = (found: string): string => `<${found}$&>`
  expect(replaceEach(text, /\+|%../g, replace)).toBe(text.replace(/\+|%../g, replace))
})
