// Goal: the tenant form neither rounds nor ignores a limit. Method: valid and invalid form values.
import { expect, test } from 'vitest'
import {
  limitsOf,
  limitText,
  prefixOf,
  tenantOfForm,
} from '../../../../console/data/cluster/tenant-form.js'

test.each([
  200e6,
  2 ** 30,
  1_234_567,
])('a limit of %i bytes is unchanged by the form', (maxBytes) => {
  const text = limitText({ name: 'a', prefix: 'a', limits: { maxBytes } }, 'maxBytes')
  expect(limitsOf({ maxBytes: text, maxKeys: '', maxWatches: '0' })).toEqual({ maxBytes })
})

test('a prefix may hold any bytes', () => {
  expect(prefixOf(tenantOfForm({ name: 'a', prefix: 'ü\\xff' }))).toBe('\xc3\xbc\xff')
})

test.each([
  [{ name: 'a b', prefix: 'a' }, 'A tenant name'],
  [{ name: 'a', prefix: '' }, 'needs a key prefix'],
  [{ name: 'a', prefix: 'a', maxKeys: '1k' }, '“Keys” must be a whole number'],
  [{ name: 'a', prefix: 'a', maxHistoryBytes: 'x' }, '“History” must be a size'],
  [{ name: 'a', prefix: 'a', maxBytes: '-1' }, '“Storage” must be a size'],
])('%j is rejected', (values, message) => {
  expect(() => tenantOfForm(values)).toThrow(message)
})
