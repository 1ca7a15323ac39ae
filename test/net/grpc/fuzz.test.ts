/**
 * Fuzzes the server with mutated input from a printed seed. It must not throw or grow, and must
 * still serve valid requests.
 */
import { expect, test } from 'vitest'
import { fuzzHttp2 } from '../../support/fuzz-http2.js'
import { testSeed } from '../../support/test-seed.mjs'
import { EchoState, echoMethods } from './echo-service.js'

const cases = Number(process.env.FUZZ_CASES ?? 4000)
const seed = testSeed()

test(`${cases} mutated inputs from seed ${seed} do not affect other clients`, {
  timeout: 3_600_000,
}, async () => {
  const methods = echoMethods(new EchoState()).filter(({ path }) => !path.endsWith('Count'))
  const paths = [...methods.map(({ path }) => path), '/test.Echo/None', '/none']
  const result = await fuzzHttp2({ seed, cases, methods, paths })
  expect(result.errors).toEqual([])
  expect(result.answered).toBeGreaterThan(cases / 20)
  expect(result.heapGrowthBytes).toBeLessThan(100_000_000)
})
