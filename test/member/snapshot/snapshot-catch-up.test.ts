// Goal: a lagging member catches up with one snapshot while writes continue, however long the transfer and the
// installation take. Method: three members on a virtual clock; the test holds the transfer and the installation.
import { expect, test, vi } from 'vitest'
import { LIVE } from '../../../src/store/backend/engine-names.js'
import { type Host, linesOf, MemberGroup } from '../member-group.js'

/** Delays the receiver at two points, until the test releases it. */
function holdSnapshots({ events, engines }: Host) {
  const transfers: (() => void)[] = []
  const installations: (() => void)[] = []
  const { receiveSnapshot } = events
  const transfer = vi.spyOn(events, 'receiveSnapshot').mockImplementation(async (...given) => {
    await new Promise<void>((resolve) => transfers.push(resolve))
    return receiveSnapshot(...given)
  })
  const open = engines.open.bind(engines)
  const installation = vi.spyOn(engines, 'open').mockImplementation((name, done) => {
    if (name === LIVE) installations.push(() => open(name, done))
    else open(name, done)
  })
  const release = (spy: { mockRestore(): void }, held: (() => void)[]) => (): void => {
    expect(held).toHaveLength(1)
    spy.mockRestore()
    held[0]?.()
  }
  return {
    endTransfer: release(transfer, transfers),
    endInstallation: release(installation, installations),
  }
}

async function snapshotsNeeded(durations: {
  transferMs: number
  installationMs: number
}): Promise<number> {
  const { transferMs, installationMs } = durations
  const group = await MemberGroup.start(3, { settings: { catchUpEntries: 2 } })
  const [leader, follower] = [group.host(0), group.host(2)]
  const writeFor = async (ms: number): Promise<void> => {
    for (let step = 0; step < 10; step++) {
      expect(await group.put(0, 'key')).toBe('applied')
      await group.advance(ms / 10)
    }
  }
  follower.isCutOff = true
  for (let count = 0; count < 10; count++) await group.put(0, 'key')
  const held = holdSnapshots(follower)
  follower.isCutOff = false
  await writeFor(transferMs)
  held.endTransfer()
  await writeFor(installationMs)
  held.endInstallation()
  await writeFor(1000)
  expect(follower.member.appliedIndex).toBe(leader.member.appliedIndex)
  return linesOf(follower, 'applied snapshot').length
}

test.each([
  ['both are short', 1000, 1000],
  ['the transfer takes 40 s', 40_000, 1000],
  ['the installation takes 40 s', 1000, 40_000],
])('one snapshot is enough when %s', async (_, transferMs, installationMs) => {
  expect(await snapshotsNeeded({ transferMs, installationMs })).toBe(1)
})
