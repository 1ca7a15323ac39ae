// Goal: a member knows when it cannot serve, and a leader with a bad disk hands over without flapping. Method: three members
// with virtual time, whose disks complete writes only when the test releases them.
import { beforeEach, expect, test, vi } from 'vitest'
import { linesOf, MemberGroup, TICK_MS } from '../member-group.js'

const HANDOVER = 'handing over leadership; check the disk of this member'
const HEALTHY = ['healthy', 'healthy', 'healthy']

let group: MemberGroup
beforeEach(async () => {
  group = await MemberGroup.start(3)
})

const states = () => group.hosts.map(({ member }) => member.health.state)
const redirects = () => group.hosts.map(({ member }) => member.health.shouldRedirect)
const handovers = () => group.hosts.flatMap((host) => linesOf(host, HANDOVER))
const leader = () => group.hosts.findIndex(({ member }) => member.isLeader)

/** Makes one write, which the disks of these members do not complete. */
async function stall(...positions: number[]): Promise<void> {
  for (const at of positions) group.host(at).disk.isHolding = true
  await group.put(leader(), 'key')
}

async function release(): Promise<void> {
  for (const { disk } of group.hosts) {
    disk.isHolding = false
    disk.release()
  }
  await group.settle()
}

async function writeSlowly(positions: number[], forMs: number): Promise<void> {
  for (let ms = 0; ms < forMs; ms += 2 * TICK_MS) {
    await stall(...positions)
    await group.advance(2 * TICK_MS)
    await release()
  }
}

async function returnLeadership(): Promise<void> {
  const { id } = group.host(0).member
  await group.outcome((done) => group.host(leader()).member.moveLeader(id, done), 1000)
  expect(leader()).toBe(0)
}

test('an isolated follower is unhealthy once an election would be over', async () => {
  group.host(1).isCutOff = true
  await group.advance(2000)
  expect(states()).toEqual(HEALTHY)
  await group.advance(400)
  expect(states()).toEqual(['healthy', 'no_leader', 'healthy'])
  expect(redirects()).toEqual([false, true, false])
  group.host(1).isCutOff = false
  await group.advance(TICK_MS)
  expect(states()).toEqual(HEALTHY)
})

test('a follower without a leader or with a hung disk rejects no call', async () => {
  const rejections = () => group.hosts.map(({ member }) => member.health.shouldReject)
  await stall(2)
  await group.advance(6500)
  expect([states()[2], rejections()]).toEqual(['disk_stalled', [false, false, false]])
  await release()
  group.host(1).isCutOff = true
  await group.put(0, 'missed')
  await group.advance(8000)
  expect([states()[1], rejections()]).toEqual(['no_leader', [false, false, false]])
})

test('only the isolated leader redirects while the others elect a new one', async () => {
  group.host(0).isCutOff = true
  await group.advance(1000)
  for (let tick = 0; tick < 30; tick++) {
    await group.advance(TICK_MS)
    expect(states()).toEqual(['no_leader', 'healthy', 'healthy'])
    expect(redirects()).toEqual([true, false, false])
  }
})

test('members that reach a quorum do not redirect during a long election', async () => {
  group.host(0).isCutOff = true
  for (const at of [1, 2]) group.host(at).disk.isHolding = true
  await group.advance(3000)
  expect(states()).toEqual(['no_leader', 'no_leader', 'no_leader'])
  expect(redirects()).toEqual([true, false, false])
})

test('both members of a minority redirect', async () => {
  group = await MemberGroup.start(5)
  for (const [at, host] of group.hosts.entries()) host.isCutOff = at < 3
  await group.advance(7000)
  expect(redirects().slice(3)).toEqual([true, true])
})

test('a member that every quorum needs never redirects', async () => {
  group = await MemberGroup.start(2)
  group.host(1).isCutOff = true
  await group.advance(3000)
  expect(states()).toEqual(['no_leader', 'no_leader'])
  expect(redirects()).toEqual([false, false])
})

test.each([
  [3, 1, false],
  [5, 1, true],
  [5, 2, false],
])('of %i voters, %i refuse connections; an isolated one redirects: %s', async (count, down, does) => {
  group = await MemberGroup.start(count)
  for (let at = 1; at <= down; at++) group.refusing.add(group.host(at).member.id)
  group.host(0).isCutOff = true
  await group.advance(3000)
  expect([states()[0], redirects()[0]]).toEqual(['no_leader', does])
})

test('a follower is unhealthy while its disk hangs', async () => {
  await stall(2)
  await group.advance(1200)
  expect(states()).toEqual(['healthy', 'healthy', 'disk_stalled'])
  await release()
  expect(states()).toEqual(HEALTHY)
  expect(handovers()).toEqual([])
})

test('a leader whose disk hangs hands over, and waits longer the next time', async () => {
  await stall(0)
  await group.advance(1200)
  expect(handovers()).toEqual([{ reason: 'disk_stalled' }])
  expect(await group.put(leader(), 'key')).toBe('applied')
  expect(redirects()).toEqual([true, false, false])
  await release()
  await returnLeadership()
  await stall(0)
  await group.advance(4000)
  expect(leader()).toBe(0)
  await group.advance(1200)
  expect(leader()).toBeGreaterThan(0)
})

test('a leader whose disk hangs hands over although a lagging follower blocks all commits', async () => {
  const { events } = group.host(2)
  const deliver = events.deliver.bind(events)
  // This follower needs a snapshot, for example, which the leader cannot read.
  vi.spyOn(events, 'deliver').mockImplementation((message) => {
    if (message.type !== 'MsgApp' || leader() !== 0) deliver(message)
  })
  await stall(0)
  await group.advance(6500)
  expect(leader()).toBe(0)
  await group.advance(1000)
  expect(handovers()).toEqual([{ reason: 'disk_stalled' }])
  expect(await group.put(1, 'key')).toBe('applied')
})

test('a leader whose disk hangs keeps leading if the other members are no quorum', async () => {
  group.host(2).isCutOff = true
  await stall(0)
  await group.advance(10_000)
  expect([leader(), handovers()]).toEqual([0, []])
})

test('a stall of all disks changes no leader, and counts only after the request timeout', async () => {
  await stall(0, 1, 2)
  await group.advance(6500)
  expect(states()).toEqual(HEALTHY)
  await group.advance(1000)
  expect(states()).toEqual(['disk_stalled', 'disk_stalled', 'disk_stalled'])
  await release()
  await group.advance(TICK_MS)
  expect([states(), handovers()]).toEqual([HEALTHY, []])
})

test('a leader with a much slower disk hands over once, but not for a short slowdown', async () => {
  await writeSlowly([0], 3000)
  await writeSlowly([], 8000)
  expect(handovers()).toEqual([])
  await writeSlowly([0], 11_000)
  expect(leader()).toBeGreaterThan(0)
  await returnLeadership()
  await writeSlowly([0], 11_000)
  expect([states(), handovers()]).toEqual([HEALTHY, [{ reason: 'disk_slow' }]])
})

test('equally slow disks change no leader', async () => {
  await writeSlowly([0, 1, 2], 12_000)
  expect([states(), handovers()]).toEqual([HEALTHY, []])
})

test('a leader whose backend accepts no more changes reports its apply lag and hands over', async () => {
  const { backend } = group.host(0).member
  Object.defineProperties(backend, { isOverloaded: { value: true }, flush: { value: () => {} } })
  await group.put(1, 'key')
  await group.advance(7200)
  expect(states()).toEqual(['apply_lag', 'healthy', 'healthy'])
  expect(leader()).toBeGreaterThan(0)
})

test('a member is unhealthy from the start of a snapshot transfer until it has caught up', async () => {
  group = await MemberGroup.start(3, {
    settings: { snapshotCount: 5, catchUpEntries: 1, cutSlackEntries: 0 },
  })
  const { events } = group.host(1)
  const receive = events.receiveSnapshot.bind(events)
  let arrive = (): void => undefined
  const transfer = vi.spyOn(events, 'receiveSnapshot').mockImplementation((message, body) => {
    async function* slowly(): AsyncGenerator<Uint8Array> {
      await new Promise<void>((resolve) => {
        arrive = resolve
      })
      yield* body
    }
    return receive(message, slowly())
  })
  group.host(1).isCutOff = true
  for (let count = 0; count < 20; count++) await group.put(0, 'key')
  await group.advance(3000)
  group.host(1).isCutOff = false
  await group.advance(5 * TICK_MS)
  expect(transfer).toHaveBeenCalledOnce()
  expect(states()).toEqual(['healthy', 'awaiting_snapshot', 'healthy'])
  expect(redirects()).toEqual([false, true, false])
  arrive()
  await group.advance(5 * TICK_MS)
  expect(states()).toEqual(HEALTHY)
})

test('a failed handover is retried after three election timeouts, with the other follower', async () => {
  for (const at of [1, 2]) {
    const { events } = group.host(at)
    const deliver = events.deliver.bind(events)
    vi.spyOn(events, 'deliver').mockImplementation((message) => {
      if (message.type !== 'MsgTimeoutNow') deliver(message)
    })
  }
  await stall(0)
  await group.advance(4000)
  expect(handovers()).toHaveLength(1)
  await group.advance(1200)
  const attempts = linesOf(group.host(0), 'leadership transfer starting')
  expect(new Set(attempts.map((fields) => fields['transferee-member-id'])).size).toBe(2)
})

test('a leader that abdicates is replaced without an election timeout', async () => {
  group.host(0).member.life.abdicate()
  await group.settle()
  expect(leader()).toBeGreaterThan(0)
})
