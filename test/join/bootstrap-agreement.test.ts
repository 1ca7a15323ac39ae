// Goal: initial members bootstrap only together, under one new id, and only if nothing indicates an existing cluster.
// Method: members that poll each other in memory, each at its own pace, by seeds.
import { expect, test } from 'vitest'
import { type ClusterId, clusterId } from '../../src/base/ids.js'
import {
  AGREEMENT_TIMEOUT_MS,
  type AgreementOutcome,
  awaitBootstrapAgreement,
  type BootstrapStatus,
  type InitialMemberState,
  UNREACHABLE_WAIT_MS,
} from '../../src/join/bootstrap-agreement.js'
import type { PeerCaller } from '../../src/join/peer-callers.js'
import { Prng } from '../suites/simulation/world/prng.js'
import { KeptLog, memberOf } from './test-cluster.js'

const PLANNED = clusterId(7n)
const STOPPED = new Error('stopped')

/** Members 1 to `count`, with the state that each reports at its peer URL. */
class Founders {
  readonly states = new Map<number, InitialMemberState>()
  readonly outcomes = new Map<number, AgreementOutcome>()
  /** The id that each member has recorded on disk as agreed. */
  readonly notes = new Map<number, ClusterId>()
  readonly callers = new Map<number, PeerCaller>()
  readonly members: readonly ReturnType<typeof memberOf>[]
  readonly log = new KeptLog()
  readonly #lives = new Map<number, number>()
  readonly #random: Prng
  /** The time of each member advances while it sleeps. */
  readonly clocks = new Map<number, number>()
  unreachable: readonly string[] = []
  onSleep = (): void => undefined

  constructor(count: number, seed: number) {
    this.members = Array.from({ length: count }, (_, at) => memberOf(at + 1))
    this.#random = new Prng(seed)
  }

  startAll(): Promise<unknown> {
    return Promise.all(this.members.map((_, at) => this.start(at + 1)))
  }

  async start(number: number): Promise<void> {
    const life = (this.#lives.get(number) ?? 0) + 1
    this.#lives.set(number, life)
    const isStopped = (): boolean => this.#lives.get(number) !== life
    const turn = async (): Promise<void> => {
      for (let waits = this.#random.below(4); waits >= 0; waits -= 1) await Promise.resolve()
      if (isStopped()) throw STOPPED
    }
    const nowMs = (): number => this.clocks.get(number) ?? 0
    try {
      const outcome = await awaitBootstrapAgreement({
        plannedId: PLANNED,
        clientUrls: [],
        others: this.members.filter(({ name }) => name !== `m${number}`),
        first: number === 1 ? undefined : this.members[0],
        drawId: () => clusterId(BigInt(100 + this.#random.below(2 ** 30))),
        wasReadyFor: this.notes.get(number),
        recordReady: (id) => isStopped() || this.notes.set(number, id),
        publishStatus: (note: BootstrapStatus) =>
          isStopped() || this.states.set(number, { kind: 'waiting', ...note }),
        probeMember: async ({ name }) => {
          await turn()
          return this.states.get(Number(name.slice(1))) ?? { kind: 'silent' }
        },
        probeJoinUrls: async () => {
          await turn()
          const isRunning = [...this.states.values()].some(({ kind }) => kind === 'running')
          return isRunning ? { kind: 'cluster' } : { kind: 'none', unreachable: this.unreachable }
        },
        callers: () => [this.callers.get(number)].filter((one) => one !== undefined),
        sleep: (ms) => {
          this.clocks.set(number, nowMs() + ms)
          this.onSleep()
          return turn()
        },
        log: this.log,
        nowMs,
      })
      if (isStopped()) return
      this.notes.delete(number)
      this.outcomes.set(number, outcome)
      if (outcome.kind === 'bootstrap')
        this.states.set(number, { kind: 'running', clusterId: outcome.clusterId })
    } catch (error) {
      if (error !== STOPPED) throw error
    }
  }

  /** The process exits. Its note stays on disk. */
  stop(number: number): void {
    this.#lives.set(number, (this.#lives.get(number) ?? 0) + 1)
    this.states.delete(number)
  }

  /** The cluster id of each member that has bootstrapped. */
  get ids(): readonly ClusterId[] {
    return [...this.outcomes.values()].flatMap((one) =>
      one.kind === 'bootstrap' ? one.clusterId : [],
    )
  }
}

test.each([1, 2, 3, 5])('%i members without data bootstrap under one new id', async (count) => {
  const ids = new Set<ClusterId>()
  for (let seed = 1; seed <= 20; seed += 1) {
    const founders = new Founders(count, seed)
    await founders.startAll()
    expect(founders.ids).toEqual(Array(count).fill(founders.ids[0]))
    for (const id of founders.ids) ids.add(id)
  }
  expect(ids.size).toBe(20)
})

test('a member that later loses its data joins, whichever other member is down', async () => {
  for (const down of [undefined, 2, 3]) {
    const founders = new Founders(3, 1)
    await founders.startAll()
    founders.stop(1)
    if (down !== undefined) founders.stop(down)
    await founders.start(1)
    expect(founders.outcomes.get(1)).toEqual({ kind: 'join' })
  }
})

test.each([
  [1, 'keeps'],
  [1, 'loses'],
  [3, 'keeps'],
  [3, 'loses'],
])('member %i is killed at any step and %s its disk: one cluster results', async (victim, disk) => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const founders = new Founders(3, seed)
    const all = founders.startAll()
    for (let waits = seed; waits > 0; waits -= 1) await Promise.resolve()
    if (!founders.outcomes.has(victim)) {
      founders.stop(victim)
      if (disk === 'loses') founders.notes.delete(victim)
      await founders.start(victim)
    }
    await all
    expect(founders.outcomes.size).toBe(3)
    expect(founders.ids.length).toBeGreaterThanOrEqual(disk === 'loses' ? 2 : 3)
    expect(new Set(founders.ids).size).toBe(1)
  }
})

test('no member bootstraps while one is missing or has different flags', async () => {
  const founders = new Founders(3, 1)
  const alone = [founders.start(1), founders.start(2)]
  const other = { plannedId: clusterId(8n), agreedId: clusterId(8n), clientUrls: [] }
  founders.states.set(3, { kind: 'waiting', ...other })
  await Promise.all(alone.map((one) => expect(one).rejects.toThrow(/are missing: m3$/)))
  expect(founders.clocks.get(1)).toBeGreaterThanOrEqual(AGREEMENT_TIMEOUT_MS)
  expect(founders.log.lines.filter((line) => line.endsWith('missing: m3'))).toHaveLength(2)
})

test.each([
  1, 2, 3,
])('no member bootstraps once a member with data has dialed member %i', async (to) => {
  const founders = new Founders(3, 1)
  founders.onSleep = () => {
    if ((founders.clocks.get(to) ?? 0) < 2000) return
    founders.callers.set(to, { clusterId: PLANNED, peerUrls: 'http://m4:2380' })
  }
  const results = await Promise.allSettled([1, 2, 3].map((number) => founders.start(number)))
  expect(founders.ids).toEqual([])
  expect(results[to - 1]).toMatchObject({
    reason: { message: expect.stringMatching(/http:\/\/m4:2380 has data.*etcdutl rescue/) },
  })
})

test('a cluster that appears at an unreachable URL of --join in time is joined', async () => {
  const founders = new Founders(1, 1)
  founders.unreachable = ['http://m2:2380']
  founders.onSleep = () => {
    if ((founders.clocks.get(1) ?? 0) < UNREACHABLE_WAIT_MS - 1000) return
    founders.states.set(2, { kind: 'running', clusterId: PLANNED })
  }
  await founders.start(1)
  expect(founders.outcomes.get(1)).toEqual({ kind: 'join' })
})

test('a URL of --join that stays unreachable delays the bootstrap, with a warning', async () => {
  const founders = new Founders(1, 1)
  founders.unreachable = ['http://m2:2380']
  await founders.start(1)
  expect(founders.ids).toHaveLength(1)
  expect(founders.log.lines).toContain(
    'bootstrapping a new cluster although URLs of --join are unreachable',
  )
})
