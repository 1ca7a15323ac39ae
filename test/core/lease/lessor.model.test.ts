/**
 * Compares a lessor with a linear-scan model under random operations. Also checks that replicated
 * state is the same on a member that never leads, and that results are deterministic.
 */

import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'
import { leaseId } from '../../../src/base/ids.js'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'
import { REVOKE_RETRY_MS } from '../../../src/core/lease/limits.js'
import { KeyedLessor } from './keyed-lessor.js'

interface Twin {
  ttl: number
  remainingTtl: number
  expiryMs: number
  /** The lease is not reported as expired again before this time. */
  retryMs: number
  readonly keys: Set<string>
}

const number = fc.integer({ min: 1, max: 6 })
const KEYS = [...'abcdefgh']
const key = fc.constantFrom(...KEYS)
const step = fc.oneof(
  fc.record({ kind: fc.constant('grant' as const), number, ttl: fc.integer({ min: -1, max: 20 }) }),
  fc.record({ kind: fc.constant('revoke' as const), number }),
  fc.record({ kind: fc.constant('renew' as const), number }),
  fc.record({ kind: fc.constant('checkpoint' as const), number, ttl: fc.nat({ max: 10 }) }),
  fc.record({ kind: fc.constant('attach' as const), number, key }),
  fc.record({ kind: fc.constant('fill' as const), number }),
  fc.record({ kind: fc.constant('detach' as const), number, key, last: key }),
  fc.record({ kind: fc.constant('promote' as const), extendMs: fc.constantFrom(0, 1_000, 30_000) }),
  fc.record({ kind: fc.constant('demote' as const) }),
  fc.record({ kind: fc.constant('expired' as const), max: fc.integer({ min: 1, max: 3 }) }),
  fc.record({ kind: fc.constant('wait' as const), ms: fc.nat({ max: 4_000 }) }),
)
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

/** Runs the steps, and returns all results of the lessor. */
function play(steps: readonly Step[]): string[] {
  const lessor = new KeyedLessor({ minimumTtl: 2 })
  const follower = new KeyedLessor({ minimumTtl: 2 })
  const twins = new Map<number, Twin>()
  const answers: string[] = []
  let isPrimary = false
  let nowMs = 0
  let overlapEndMs = 0
  const ownerOf = (name: string): number =>
    [...twins].find(([, twin]) => twin.keys.has(name))?.[0] ?? 0
  const run = (one: Step): unknown => {
    switch (one.kind) {
      case 'wait':
        nowMs += one.ms
        return undefined
      case 'promote':
        isPrimary = true
        overlapEndMs = nowMs + one.extendMs
        for (const twin of twins.values()) {
          twin.expiryMs = nowMs + one.extendMs + (twin.remainingTtl || twin.ttl) * 1_000
          twin.retryMs = 0
        }
        lessor.promote(one.extendMs, nowMs)
        return undefined
      case 'demote':
        isPrimary = false
        for (const twin of twins.values()) twin.expiryMs = Number.POSITIVE_INFINITY
        lessor.demote()
        return undefined
      case 'expired': {
        const ended = lessor.expired(nowMs, one.max).map(Number)
        const owed = [...twins].filter(
          ([, twin]) => twin.expiryMs <= nowMs && twin.retryMs <= nowMs,
        )
        expect(ended).toHaveLength(Math.min(owed.length, one.max))
        expect(new Set(ended).size).toBe(ended.length)
        for (const ending of ended) {
          const twin = twins.get(ending)
          expect(twin?.expiryMs).toBeLessThanOrEqual(nowMs)
          if (twin !== undefined) twin.retryMs = nowMs + REVOKE_RETRY_MS
        }
        return ended
      }
      default:
        return runOnLease(one)
    }
  }
  const runOnLease = (
    one: Exclude<Step, { kind: 'wait' | 'promote' | 'demote' | 'expired' }>,
  ): unknown => {
    const id = leaseId(BigInt(one.number))
    const twin = twins.get(one.number)
    switch (one.kind) {
      case 'grant': {
        const outcome = lessor.grant(id, one.ttl, nowMs)
        expect(follower.grant(id, one.ttl, 0)).toEqual(outcome)
        expect(outcome.kind).toBe(twin === undefined ? 'granted' : 'refused')
        if (twin !== undefined) return outcome
        const ttl = Math.max(one.ttl, 2)
        const expiryMs = isPrimary ? nowMs + ttl * 1_000 : Number.POSITIVE_INFINITY
        twins.set(one.number, { ttl, remainingTtl: 0, expiryMs, retryMs: 0, keys: new Set() })
        return outcome
      }
      case 'revoke':
        expect(follower.revoke(id)).toBe(twin !== undefined)
        twins.delete(one.number)
        return lessor.revoke(id)
      case 'renew': {
        const outcome = lessor.renew(id, nowMs)
        if (!isPrimary) expect(outcome).toBe('not-primary')
        else if (twin === undefined) expect(outcome).toBe('not-found')
        else if (twin.expiryMs <= nowMs) expect(outcome).toBe('awaiting-revoke')
        else {
          expect(outcome).toBe(twin.remainingTtl > 0 ? 'renewed-uncheckpoint' : 'renewed')
          const keptMs = Math.min(twin.expiryMs, overlapEndMs + twin.ttl * 1_000)
          twin.expiryMs = Math.max(keptMs, nowMs + twin.ttl * 1_000)
        }
        return outcome
      }
      case 'checkpoint':
        follower.checkpoint(id, one.ttl, 0)
        if (twin !== undefined) twin.remainingTtl = one.ttl
        return lessor.checkpoint(id, one.ttl, nowMs)
      case 'attach':
        follower.attachKey(id, one.key)
        lessor.attachKey(id, one.key)
        if (twin === undefined) return undefined
        twins.get(ownerOf(one.key))?.keys.delete(one.key)
        twin.keys.add(one.key)
        return undefined
      case 'fill':
        for (const key of KEYS) runOnLease({ kind: 'attach', number: one.number, key })
        return undefined
      case 'detach': {
        const keys = KEYS.filter((key) => key >= one.key && key <= one.last)
        follower.detachKeys(keys)
        lessor.detachKeys(keys)
        for (const key of keys) twins.get(ownerOf(key))?.keys.delete(key)
        return undefined
      }
    }
  }
  for (const one of steps) {
    answers.push(JSON.stringify(run(one)) ?? '')
    compare(lessor, twins, nowMs)
    expect(follower.rows()).toEqual(lessor.rows())
  }
  for (const name of KEYS) {
    expect(Number(lessor.leaseOfKey(name))).toBe(ownerOf(name))
    expect(follower.leaseOfKey(name)).toBe(lessor.leaseOfKey(name))
  }
  return answers
}

function compare(lessor: KeyedLessor, twins: ReadonlyMap<number, Twin>, nowMs: number): void {
  expect(lessor.size).toBe(twins.size)
  const byExpiry = [...twins].sort(
    ([a, one], [b, other]) =>
      (one.expiryMs === other.expiryMs ? 0 : one.expiryMs - other.expiryMs) || a - b,
  )
  expect(runAtOnce(lessor.list()).map(Number)).toEqual(byExpiry.map(([at]) => at))
  for (const [at, twin] of twins) {
    const id = leaseId(BigInt(at))
    const remaining = lessor.timeToLive(id, nowMs)?.remaining
    expect(remaining).toBe(Math.trunc((twin.expiryMs - nowMs) / 1_000) + 0)
    const keys = [...twin.keys].sort()
    expect(lessor.revokedKeys(id)).toEqual(keys)
    expect([...lessor.keysOf(id)]).toEqual(keys)
    expect([...lessor.keysOutside(id, () => false)]).toEqual(keys)
    const outside = [...lessor.keysOutside(id, (start, end) => start >= 'c' && end <= 'g')]
    expect(outside).toEqual(expect.arrayContaining(keys.filter((one) => one < 'c' || one >= 'g')))
    expect(lessor.hasKeys(id)).toBe(keys.length > 0)
  }
}

afterEach(() => setSimulationSeam(undefined))

test('a lessor matches a reference model, deterministically', () => {
  // The keys of one lease then outgrow a list, and take several leaves and chunks.
  setSimulationSeam({
    buggify: () => false,
    mark: () => undefined,
    threshold: (name) => (name === 'keys/page-bytes' ? undefined : 3),
  })
  fc.assert(
    fc.property(fc.array(step, { maxLength: 120, size: 'max' }), (steps) => {
      expect(play(steps)).toEqual(play(steps))
    }),
    { numRuns: Number(process.env.LEASE_RUNS ?? 150) },
  )
})
