// Goal: every published benchmark result comes from bench/results/latest.json. Method: the documents
// are what tools/generate/benchmarks writes; UPDATE_GOLDEN=1 rewrites them.
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { benchmarkChart } from '../../tools/generate/benchmarks/chart.js'
import { benchmarksPage, readmeWithBenchmarks } from '../../tools/generate/benchmarks/markdown.js'
import type { BenchmarkResult, Measurement, Row } from '../../tools/generate/benchmarks/result.js'
import { expectGolden } from '../config/golden.js'

const read = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')

describe('the published result', () => {
  const published = (): BenchmarkResult => JSON.parse(read('bench/results/latest.json'))

  test.each([
    ['docs/reference/benchmarks.md', benchmarksPage],
    ['README.md', readmeWithBenchmarks],
  ])('is in %s', (path, generate) => {
    const text = generate(read(path), published())
    expectGolden(path, text)
  })

  test('is in the chart', () => {
    const chart = benchmarkChart(published())
    expectGolden('docs/images/benchmarks.svg', chart)
  })
})

describe('the generator', () => {
  const row = (name: string, ...measurements: Measurement[]): Row => ({
    group: 'Group',
    name,
    etcdVersion: '3.7.0',
    durationSeconds: 1,
    measurements,
  })
  const range = { ratioMin: 0.2, ratioMax: 5 }
  const throughput = { ...range, name: 'throughput', unit: 'requests/s', better: 'higher' } as const
  const latency = { ...range, name: 'p99 latency', unit: 'ms', better: 'lower' } as const
  const result: BenchmarkResult = {
    versions: { product: '1.0.0', etcd: '3.7.0', node: '24.0.0' },
    machine: { cpu: 'CPU', cores: 2, memoryGiB: 4, os: 'Linux' },
    date: '2000-01-01T00:00:00.000Z',
    durationSeconds: 60,
    rows: [
      row(
        'Fast',
        { ...throughput, etcd: 1000, ours: 4000, ratioMin: 3 },
        { ...latency, etcd: 2, ours: 1 },
      ),
      { ...row('Slow', { ...latency, etcd: 1, ours: 4 }), etcdVersion: '3.4.0' },
      { ...row('Broken'), failure: 'timed out' },
    ],
  }
  const sections = (...names: string[]): string =>
    names.map((name) => `<!-- ${name} -->\n<!-- /${name} -->\n`).join('')
  const slowLine = '| Slow (etcd 3.4.0) | p99 latency (ms) | 1 | 4 | 0.25 | 0.20 to 5.00 |'

  test('reports failed rows, and marks exactly the losses and the ties', () => {
    const page = benchmarksPage(sections('summary', 'results'), result)
    expect(page).toContain('| Workload | throughput (requests/s) | p99 latency (ms) |')
    expect(page).toContain('| Fast | 1,000 / 4,000 (4.00) | 2 / 1 (2.00, tie) |')
    expect(page).toContain('| Slow (etcd 3.4.0) |  | 1 / 4 (**0.25**, tie) |')
    expect(page).toContain('"Broken" failed in this run: `timed out`')
  })

  test('shows the worst case in the README, and rejects a README without markers', () => {
    expect(readmeWithBenchmarks(sections('benchmarks'), result)).toContain(slowLine)
    expect(() => readmeWithBenchmarks('# Title\n', result)).toThrow('<!-- benchmarks -->')
  })

  test('draws reciprocal ratios as bars of equal length', () => {
    const bars = [...benchmarkChart(result).matchAll(/<rect x="\d+" y="\d+" width="(\d+)"/g)]
    expect(bars.map(([, width]) => width)).toEqual(['160', '160'])
  })
})
