// Goal: a scan returns each key of one revision once, in small responses for any value size.
// Method: a fake store of a few thousand keys that records requests.
import { expect, test } from 'vitest'
import { scanKeys } from '../../../console/member/key-scan.js'
import type { MemberClient } from '../../../console/member/member-client.js'
import { fromBase64, toBase64 } from '../../../src/base/bytes/byte-string.js'

interface Asked {
  readonly key: string
  readonly range_end: string
  readonly limit: number
  readonly revision?: string
}

const storeOf = (keys: readonly string[], value: string) => {
  const asked: Asked[] = []
  const call = async (_path: string, request: Asked) => {
    asked.push(request)
    const [from, end] = [fromBase64(request.key), fromBase64(request.range_end)]
    const found = keys.filter((key) => key >= from && (end === '\0' || key < end))
    const kvs = found.slice(0, request.limit).map((key) => ({
      key: toBase64(key),
      value,
      create_revision: '1',
      mod_revision: '1',
    }))
    const header = { revision: String(asked.length + 6) }
    return { header, kvs, more: found.length > kvs.length, count: String(found.length) }
  }
  return { asked, calls: { call } as unknown as MemberClient }
}

test('returns all keys of a prefix once, at the revision of the first page', async () => {
  const keys = Array.from({ length: 3000 }, (_, at) => `a/${String(at).padStart(4, '0')}`)
  const { asked, calls } = storeOf(['a', ...keys, 'b'], 'eA==')
  const seen: string[] = []
  for await (const part of scanKeys({
    calls,
    signal: new AbortController().signal,
    prefix: 'a/',
  })) {
    seen.push(...part.keys.map(({ key }) => fromBase64(key)))
    expect(part.revision).toBe('7')
  }
  expect(seen).toEqual(keys)
  expect(asked.map(({ revision }) => revision)).toEqual([
    undefined,
    ...asked.slice(1).map(() => '7'),
  ])
  expect(asked.length).toBeLessThan(10)
})

test('large values are fetched in small pages', async () => {
  const keys = Array.from({ length: 60 }, (_, at) => `k${String(at).padStart(2, '0')}`)
  const { asked, calls } = storeOf(keys, 'x'.repeat(400_000))
  let count = 0
  for await (const part of scanKeys({ calls, signal: new AbortController().signal, prefix: '' })) {
    count += part.keys.length
  }
  expect(count).toBe(60)
  expect(Math.max(...asked.slice(1).map(({ limit }) => limit))).toBeLessThan(5)
})
