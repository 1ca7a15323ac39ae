// Goal: flags about elections change when members vote. Method: two members in this process with short or long times.
import { expect, test } from 'vitest'
import { startPair } from './running.js'

const QUICK = ['--heartbeat-interval=10', '--election-timeout=100']

test('--pre-vote=false: a member that is alone raises its term again and again', async () => {
  const [first, second] = await startPair('http', [...QUICK, '--pre-vote=false'])
  await second.server.stop()
  const { term } = first.server.member
  await expect.poll(() => first.server.member.term, { timeout: 10_000 }).toBeGreaterThan(term + 1)
})

test('--pre-vote=true: it asks first, and stays where it is', async () => {
  const [first, second] = await startPair('http', [...QUICK, '--pre-vote=true'])
  await second.server.stop()
  const { term } = first.server.member
  await new Promise((done) => setTimeout(done, 800))
  expect(first.server.member.term).toBe(term)
})

test('--initial-election-tick-advance', async () => {
  const tookMs = async (electionMs: number, flag: string): Promise<number> => {
    const startedMs = performance.now()
    const [first, second] = await startPair('http', [`--election-timeout=${electionMs}`, flag])
    const startMs = performance.now() - startedMs
    // Otherwise the leader would wait for it to take over.
    await second.server.stop()
    await first.line('peer became inactive')
    return startMs
  }
  // No member votes before the election timeout, unless most of it is skipped.
  const late = await tookMs(1500, '--initial-election-tick-advance=false')
  expect(late).toBeGreaterThan(1500)
  const early = await tookMs(10_000, '--initial-election-tick-advance=true')
  expect(early).toBeLessThan(10_000)
})
