// Goal: rates and latencies come right out of two scrapes. Method: small texts in Prometheus' format.
import { expect, test } from 'vitest'
import {
  quantileBetween,
  rateBetween,
  readSamples,
  Scrape,
} from '../../../../console/data/cluster/metric-samples.js'
import {
  countOf,
  durationText,
  latencyText,
  sizeText,
} from '../../../../console/data/format-numbers.js'

const scrape = (takenMs: number, text: string) =>
  new Scrape(
    takenMs,
    readSamples(text, () => true),
  )
const buckets = (...counts: number[]) =>
  ['0.001', '0.002', '0.004', '+Inf']
    .map((end, at) => `wait_bucket{le="${end}"} ${counts[at]}`)
    .join('\n')

test('labels are read and comments passed over', () => {
  const text = '# HELP a b\na{x="1",y="say \\"}\\""} 1.5e+03 \nb 2\n\nnonsense'
  expect(readSamples(text, (name) => name === 'a')).toEqual([
    { name: 'a', labels: { x: '1', y: 'say \\"}\\"' }, value: 1500 },
  ])
})

test('a rate is over all labels, and unknown after a restart', () => {
  const before = scrape(0, 'puts{a="1"} 10\nputs{a="2"} 5')
  const now = scrape(2000, 'puts{a="1"} 20\nputs{a="2"} 15')
  expect(rateBetween(before, now, 'puts')).toBe(10)
  expect(rateBetween(now, scrape(4000, 'puts 1'), 'puts')).toBeUndefined()
  expect(rateBetween(before, now, 'none')).toBeUndefined()
})

test('a quantile is of what came between', () => {
  const name = 'wait'
  const before = scrape(0, buckets(100, 100, 100, 100))
  expect(
    quantileBetween(before, scrape(1, buckets(100, 110, 110, 110)), { name, quantile: 0.5 }),
  ).toBe(0.0015)
  expect(quantileBetween(before, before, { name, quantile: 0.5 })).toBeUndefined()
  expect(quantileBetween(undefined, scrape(1, buckets(0, 0, 0, 1)), { name, quantile: 0.9 })).toBe(
    0.004,
  )
})

test('figures are short', () => {
  expect([0, 1023, 1536, 2 ** 31].map(sizeText)).toEqual(['0 B', '1023 B', '1.5 KiB', '2.0 GiB'])
  expect([0, 59, 60, 3725, 90000].map(durationText)).toEqual([
    ...['0 s', '59 s', '1 min', '1 h 2 min', '1 d 1 h'],
  ])
  expect([0.0004, 0.02, 2].map(latencyText)).toEqual(['0.4 ms', '20 ms', '2.0 s'])
  expect([countOf(1, 'key'), countOf(1234, 'key')]).toEqual(['1 key', '1,234 keys'])
})
