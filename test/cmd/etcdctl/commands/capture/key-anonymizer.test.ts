// Goal: an anonymized key reveals only its length and shared prefixes. Method: property tests on
// random keys.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { prefixEnd } from '../../../../../src/base/prefix-end.js'
import { KeyAnonymizer } from '../../../../../src/cmd/etcdctl/commands/capture/key-anonymizer.js'

const bytes = (text: string): Buffer => Buffer.from(text)
const key = fc.uint8Array({ minLength: 1, maxLength: 30 })

test('keeps lengths, prefixes, slashes and zero bytes', () => {
  const cover = new KeyAnonymizer(bytes('secret'))
  const pods = Buffer.from(cover.anonymize(bytes('/registry/pods/default/web')))
  const nodes = Buffer.from(cover.anonymize(bytes('/registry/nodes/one')))
  expect(pods.toString()).toMatch(/^\/\w{8}\/\w{4}\/\w{7}\/\w{3}$/)
  expect(pods.toString()).not.toContain('registry')
  expect(nodes.subarray(0, 10)).toEqual(pods.subarray(0, 10))
  expect(cover.anonymize(bytes('a\0')).at(-1)).toBe(0)
})

test('another capture anonymizes the same key differently', () => {
  const name = bytes('/a/long/enough/name')
  expect(new KeyAnonymizer().anonymize(name)).not.toEqual(new KeyAnonymizer().anonymize(name))
})

test("a key under a prefix stays within that prefix's anonymized range", () => {
  const cover = new KeyAnonymizer(bytes('secret'))
  fc.assert(
    fc.property(key, key, (prefix, rest) => {
      const covered = Buffer.from(cover.anonymize(Buffer.concat([prefix, rest])))
      const start = cover.anonymize(prefix)
      const end = cover.anonymizeEnd(prefixEnd(prefix))
      expect(covered.subarray(0, prefix.length).equals(start)).toBe(true)
      // With no byte that can be incremented, the range extends to the end of the key space.
      if (prefix.every((byte) => byte === 255)) expect(end).toEqual(Uint8Array.of(0))
      else if (prefix.at(-1) !== 255) expect(end).toEqual(prefixEnd(start))
    }),
  )
})

test('a range end that ends with a zero byte is anonymized and keeps its meaning', () => {
  const cover = new KeyAnonymizer(bytes('secret'))
  const name = '/customers/miller'
  expect([...cover.anonymizeEnd(bytes(`${name}\0`))]).toEqual([...cover.anonymize(bytes(name)), 0])
  expect([...cover.anonymizeEnd(bytes('\0'))]).toEqual([0])
  expect([...cover.anonymizeEnd(bytes(''))]).toEqual([])
})
