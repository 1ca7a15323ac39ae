// Goal: samples, counter increases and histograms are read from the Prometheus text format. Method: small texts.
import { expect, test } from 'vitest'
import { quantileBetween } from '../../src/diagnosis/histogram.js'
import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'

const histogramOf = (...counts: number[]) =>
  new MemberMetrics(
    ['0.001', '0.002', '0.004', '+Inf']
      .map((le, at) => `latency_bucket{type="unary",le="${le}"} ${counts[at]}`)
      .concat('latency_bucket{type="stream",le="+Inf"} 500')
      .join('\n'),
  ).histogram('latency', { type: 'unary' })

test('parses labels and skips comments and malformed lines', () => {
  const metrics = new MemberMetrics('# HELP a b\na{x="1",y="say \\"}\\""} 1.5e+03\nb 2\n\nnonsense')
  expect(metrics.samples('a')).toEqual([{ labels: { x: '1', y: 'say \\"}\\"' }, value: 1500 }])
})

test('an increase covers all labels, and is unknown after a restart', () => {
  const before = new MemberMetrics('puts{a="1"} 10\nputs{a="2"} 5')
  const now = new MemberMetrics('puts{a="1"} 20\nputs{a="2"} 15')
  expect(now.increaseSince(before, 'puts')).toBe(20)
  expect(before.increaseSince(now, 'puts')).toBeUndefined()
  expect(now.increaseSince(before, 'missing')).toBeUndefined()
})

test('a quantile covers the observations between two scrapes', () => {
  const before = histogramOf(100, 100, 100, 100)
  expect(quantileBetween(before, histogramOf(100, 110, 110, 110), 0.5)).toBe(0.0015)
  expect(quantileBetween(before, before, 0.5)).toBeUndefined()
  expect(quantileBetween(undefined, histogramOf(0, 0, 0, 1), 0.9)).toBe(0.004)
})
