// Checks that docs/reference/metrics.md is up to date and lists every metric. UPDATE_GOLDEN=1 rewrites the page.
import { expect, test } from 'vitest'
import { FAMILIES } from '../../../src/api/ops/metric-families.js'
import { metricsPage } from '../../../tools/generate/metrics-docs.js'
import { expectGolden } from '../../config/golden.js'

test('docs/reference/metrics.md is generated from the metric families', () => {
  const page = metricsPage()
  expectGolden('docs/reference/metrics.md', page)
})

test('the metrics reference has one row for each family', () => {
  const rows = metricsPage().matchAll(/^\| `(\w+)` \| (?:counter|gauge|histogram) \|/gm)
  expect([...rows].map(([, name]) => name).toSorted()).toEqual(Object.keys(FAMILIES).toSorted())
})
