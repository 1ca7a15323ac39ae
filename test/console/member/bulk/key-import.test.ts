// Goal: an import is previewed against the cluster, round-trips an export, and overwrites nothing
// that changed since the preview. Method: a small fake store.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { exportKeys } from '../../../../console/member/bulk/key-export.js'
import { planImport, runImport } from '../../../../console/member/bulk/key-import.js'
import { RepeatingCalls } from '../../../../console/member/lost-response.js'
import { fromBytes, fromText } from '../../../../src/base/bytes/byte-string.js'
import { decodeTextFile } from '../../../../src/key-restore/files/file-text.js'
import { readImport } from '../../../../src/key-restore/files/import-entries.js'
import { SmallStore } from '../small-store.js'

const { signal } = new AbortController()
const onProgress = (): void => undefined

test.each(['CSV', 'JSON'] as const)('an export as %s is imported byte for byte', async (form) => {
  const store = new SmallStore()
  store.set('=1+1', "'=2")
  store.set('a\\x41,"b"', 'two\nlines\n')
  store.set('bytes\xff\0', '\xff\0\x80')
  store.set('empty', '')
  store.set('marks', "''-1")
  for (let at = 0; at < 120; at++) store.set(`many/${at}`, `${at}`)
  const file = await exportKeys({ prefix: '' }, { calls: store.calls, signal, form, onProgress })
  const { entries } = readImport(await file.text(), 'file')
  const other = new SmallStore()
  const options = { calls: new RepeatingCalls(other.calls), signal, onProgress }
  const plan = await planImport(entries, options)
  expect(plan).toMatchObject({ created: 125, changed: 0, same: 0 })
  expect(plan.shown).toHaveLength(100)
  await runImport(plan, options)
  expect(other.all()).toEqual(store.all())
  expect(await planImport(entries, options)).toMatchObject({ created: 0, changed: 0, same: 125 })
})

/** Random bytes are rarely text, so most strings are made of what CSV and key names interpret. */
const SPECIAL = [...'\r\n\0\t ,;"\'=-\\{#ëa\ufeff\u2028', '\r\n', ', "', '\\x41', 'sep=']
const bytes = fc.oneof(
  { weight: 1, arbitrary: fc.uint8Array().map(fromBytes) },
  {
    weight: 3,
    arbitrary: fc.array(fc.constantFrom(...SPECIAL)).map((parts) => fromText(parts.join(''))),
  },
)

test.each(['CSV', 'JSON'] as const)('any keys survive an export as %s', (form) => {
  const pairs = fc.array(fc.tuple(bytes.filter(Boolean), bytes), { maxLength: 4 })
  const roundTrip = fc.asyncProperty(pairs, async (given) => {
    const store = new SmallStore()
    for (const [key, value] of given) store.set(key, value)
    const file = await exportKeys({ prefix: '' }, { calls: store.calls, signal, form, onProgress })
    const text = decodeTextFile(new Uint8Array(await file.arrayBuffer()))
    const { entries } = readImport(text, 'file')
    expect(Object.fromEntries(entries.map(({ key, value }) => [key, value]))).toEqual(store.all())
  })
  return fc.assert(roundTrip, { numRuns: 1000 })
})

test('an import stops at the batch with a key that changed since the preview', async () => {
  const store = new SmallStore()
  const options = { calls: new RepeatingCalls(store.calls), signal, onProgress }
  store.set('key150', 'old', '7')
  const entries = Array.from({ length: 250 }, (_, at) => ({ key: `key${at}`, value: 'new' }))
  const plan = await planImport(entries, options)
  expect(plan).toMatchObject({ created: 249, changed: 1, same: 0 })
  store.set('key150', 'theirs', '7')
  await expect(runImport(plan, options)).rejects.toThrow('128 of 250 keys were written')
  expect(Object.keys(store.all())).toHaveLength(129)
  expect(store.all().key150).toBe('theirs')
  // Planning again shows what is left.
  const rest = await planImport(entries, options)
  expect(rest).toMatchObject({ created: 121, changed: 1, same: 128 })
  await runImport(rest, options)
  expect(store.all().key150).toBe('new')
})
