// Goal: the election flags change when members campaign. Method: two in-process members with short
// or long timeouts.
import { expect, onTestFinished, test, vi } from 'vitest'
import { MemberLifecycle } from '../../../src/member/member-lifecycle.js'
import { startPair } from './running.js'

const QUICK = ['--heartbeat-interval=10', '--election-timeout=100']

test('with --pre-vote=false, an isolated member keeps raising its term', async () => {
  const [first, second] = await startPair('http', [...QUICK, '--pre-vote=false'])
  await second.server.stop()
  const { term } = first.server.member
  await expect.poll(() => first.server.member.term, { timeout: 10_000 }).toBeGreaterThan(term + 1)
})

test('with --pre-vote=true, an isolated member keeps its term', async () => {
  const [first, second] = await startPair('http', [...QUICK, '--pre-vote=true'])
  await second.server.stop()
  const { term } = first.server.member
  await new Promise((done) => setTimeout(done, 800))
  expect(first.server.member.term).toBe(term)
})

test('--initial-election-tick-advance shortens the first election timeout', async () => {
  const advance = vi.spyOn(MemberLifecycle.prototype, 'advanceTicks')
  onTestFinished(() => advance.mockRestore())
  const elect = async (flags: readonly string[]): Promise<void> => {
    const [first, second] = await startPair('http', flags)
    // Otherwise the leader would wait to transfer leadership to it.
    await second.server.stop()
    await first.line('peer became inactive')
  }
  await elect([...QUICK, '--initial-election-tick-advance=false'])
  expect(advance).not.toHaveBeenCalled()
  await elect(['--election-timeout=50000', '--initial-election-tick-advance=true'])
  expect(advance).toHaveBeenCalledWith(498)
})

test('the member with the higher --leader-priority leads, or is about to', async () => {
  const [first, second] = await startPair('http', QUICK, ['--leader-priority=1'])
  const { member } = first.server
  // The handover itself needs 30 election timeouts without a pause, so the simulator tests it.
  await expect
    .poll(() => member.pendingHandover?.member ?? member.leaderId, { timeout: 30_000 })
    .toBe(second.server.member.id)
})
