// Goal: a large form is parsed in many slices, with the result of parsing it at once. Method: long
// values whose escapes and characters cross the end of a slice at every offset.
import { expect, test } from 'vitest'
import { parseFormInSlices } from '../../../src/net/http1/request/form-body.js'

function parse(body: string) {
  const work = parseFormInSlices(Buffer.from(body, 'latin1'))
  for (let slices = 1; ; slices++) {
    const next = work.next()
    if (next.done === true) return { ...next.value, slices }
  }
}

test.each([0, 1, 2, 3])('a long value after %i letters', (count) => {
  const start = 'a'.repeat(count)
  const expected = `${start}${'\u{1f480}'.repeat(20_000)}\udcff`
  for (const [character, invalid] of [
    ['%F0%9F%92%80', '%ff'],
    ['\xf0\x9f\x92\x80', '\xff'],
  ] as const) {
    const { form, slices } = parse(`value=${start}${character.repeat(20_000)}${invalid}&ttl=1+`)
    expect([form.get('value') === expected, form.get('ttl')]).toEqual([true, '1 '])
    expect(slices).toBeGreaterThan(2)
  }
})

test.each([65_533, 65_534, 65_535, 65_536])('a malformed escape at offset %i', (offset) => {
  for (const malformed of ['%4z', '%%4', '%4%'])
    expect(parse(`value=${'a'.repeat(offset)}${malformed}1aaa`).problem).toBe(
      `invalid URL escape "${malformed}"`,
    )
})

test('many short parameters take many slices', () => {
  expect(parse('%ff&'.repeat(2000)).slices).toBeGreaterThan(4)
})
