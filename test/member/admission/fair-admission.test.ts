// Goal: admission keeps the disks and the network busy, shares them fairly by bytes, and recovers from idle periods,
// stalls, leader changes and losses. Method: the real admission in virtual time, in front of a modelled cluster. Sizes
// stand for kilobytes, so 100 bytes per ms is 100 MB/s.
import { describe, expect, test } from 'vitest'
import { ModelledCluster, type Path, SIZES } from './modelled-cluster.js'

const LOCAL: Path = { bytesPerMs: 100, delayMs: 1 }
/** A follower with 20 ms to the leader: four one-way trips. */
const DISTANT: Path = { bytesPerMs: 100, delayMs: 80 }

/** A cluster whose member has made a few small writes, as every member does at startup. */
function start(path: Path, budgetBytes?: number): ModelledCluster {
  const cluster = new ModelledCluster({ ...path }, budgetBytes)
  cluster.write(undefined, 1)
  cluster.run(500)
  return cluster
}

/** A cluster that a heavy client has kept busy for a while. */
function saturated(path: Path) {
  const cluster = start(path)
  const heavy = cluster.client('heavy', 250, 512)
  cluster.run(2000)
  return { cluster, heavy }
}

describe('work conservation', () => {
  test.each([
    ['one machine', LOCAL],
    ['a leader with 20 ms to its followers', { bytesPerMs: 100, delayMs: 40 }],
    ['a follower with 20 ms to its leader', DISTANT],
    ['a slow link', { bytesPerMs: 30, delayMs: 200 }],
  ])('the bottleneck stays busy on %s, also alongside small writes', (_name, path) => {
    const { cluster, heavy } = saturated(path)
    const quiet = cluster.client('quiet', 1, 1, 50)
    expect(cluster.run(20_000)).toBeGreaterThan(0.97)
    expect([...heavy.failures, ...quiet.failures]).toEqual([])
  })

  test('a disk that needs 20 ms per fsync spends half of its time on data', () => {
    const { cluster, heavy } = saturated({ bytesPerMs: 100, delayMs: 1, syncMs: 20 })
    const before = heavy.bytes
    cluster.run(5000)
    expect((heavy.bytes - before) / 5000).toBeGreaterThan(50)
  })

  test('no write is queued while the load is below the capacity', () => {
    const cluster = start(DISTANT)
    for (let at = 0; at < 10; at++) cluster.client(`c${at}`, 1, 520)
    cluster.run(3000)
    expect(cluster.admission.metrics.queuedMs).toBe(0)
  })

  test('a burst after an idle period with small writes runs at the full rate', () => {
    const cluster = start(DISTANT)
    cluster.client('leases', 1, 1, 500)
    for (let round = 0; round < 3; round++) {
      const burst = cluster.burst('secrets', 120, 520)
      cluster.run(10_000)
      expect(burst.latenciesMs).toHaveLength(120)
      // With the envelopes, the bottleneck needs 640 ms.
      expect(burst.worstMs).toBeLessThan(640 + 80 + 10)
    }
  })
})

describe('fairness', () => {
  test.each([
    ['one machine', LOCAL, 60],
    ['a distant follower', DISTANT, 6 * 80],
  ])('quiet clients on %s wait for the window, not for the backlog', (_name, path, worstMs) => {
    const { cluster, heavy } = saturated(path)
    const quiet = cluster.client('quiet', 1, 1, 10)
    cluster.run(10_000)
    expect(heavy.worstMs).toBeGreaterThan(1200)
    expect(quiet.latenciesMs.length).toBeGreaterThan(20)
    expect(quiet.worstMs).toBeLessThan(worstMs)
  })

  test('so do small writes that share the connection of the heavy client', () => {
    const { cluster } = saturated(LOCAL)
    const leases = cluster.client('heavy', 1, 1, 10)
    cluster.run(2000)
    expect(leases.latenciesMs.length).toBeGreaterThan(20)
    expect(leases.worstMs).toBeLessThan(60)
  })

  test('clients get equal bytes, whatever their concurrency and their sizes', () => {
    const cluster = start(LOCAL)
    const clients = [
      cluster.client('a', 200, 500),
      cluster.client('b', 10, 1500),
      cluster.client('c', 100, 200),
    ]
    cluster.run(4000)
    for (const { bytes } of clients) expect(Math.abs(bytes / 4000 / 33 - 1)).toBeLessThan(0.1)
  })

  test.each([
    'heavy',
    'other',
  ])('a stream of small writes does not starve a large one of %s', (name) => {
    const cluster = start(LOCAL)
    cluster.client('heavy', 2000, 4)
    cluster.run(100)
    const large = cluster.write(name, 1500)
    cluster.run(100)
    expect(large.latenciesMs).toHaveLength(1)
  })

  test('the longest backlog is rejected first when memory runs out, and all memory is released', () => {
    const cluster = start(LOCAL, 600_000)
    const heavy = cluster.burst('heavy', 600, 512)
    const others = [cluster.write('heavy', 1), cluster.write('other', 512)]
    cluster.run(3000)
    expect(new Set(heavy.failures)).toEqual(new Set(['TOO_MANY_REQUESTS']))
    expect(others.map(({ latenciesMs }) => latenciesMs.length)).toEqual([1, 1])
    expect(cluster.budget.bytesOf('proposals')).toBe(0)
  })

  test("the member's own proposals need no free memory", () => {
    const cluster = start(LOCAL, 1)
    const [own, client] = [cluster.write(undefined, 1), cluster.write('client', 1)]
    cluster.run(10)
    expect([own.failures, client.failures]).toEqual([[], ['TOO_MANY_REQUESTS']])
  })
})

describe('recovery', () => {
  test('a stall neither empties the pipeline afterwards nor leaves a long queue in it', () => {
    const { cluster } = saturated(LOCAL)
    cluster.stall(1000)
    cluster.run(1200)
    const quiet = cluster.client('quiet', 1, 1, 10)
    expect(cluster.run(2000)).toBeGreaterThan(0.95)
    expect(quiet.worstMs).toBeLessThan(60)
  })

  test('after a change to a distant leader, the lost window is refilled within a round trip', () => {
    const { cluster } = saturated(LOCAL)
    cluster.path.isLosing = true
    cluster.run(50)
    Object.assign(cluster.path, DISTANT, { isLosing: false })
    cluster.admission.onLeaderChange()
    cluster.run(100)
    expect(cluster.run(1000)).toBeGreaterThan(0.97)
  })

  test('a whole window that is lost without a leader change does not block writes until it times out', () => {
    const { cluster } = saturated(DISTANT)
    cluster.path.isLosing = true
    cluster.run(500)
    cluster.path.isLosing = false
    cluster.run(300)
    expect(cluster.run(500)).toBeGreaterThan(0.97)
  })

  test('the window follows the latency up and down', () => {
    const { cluster } = saturated(LOCAL)
    cluster.path.delayMs = 80
    cluster.run(1000)
    expect(cluster.run(1000)).toBeGreaterThan(0.97)
    cluster.path.delayMs = 1
    cluster.run(20_000)
    expect(cluster.admission.metrics.inflightLimitBytes).toBeLessThan(5000)
  })

  test('on a link so slow that the first window times out, the next window fits the link', () => {
    const cluster = start({ bytesPerMs: 3, delayMs: 80 })
    cluster.burst('heavy', 64, 512)
    cluster.run(12_000)
    cluster.client('heavy', 20, 512)
    const quiet = cluster.client('quiet', 1, 1, 10)
    cluster.run(10_000)
    expect(quiet.failures).toEqual([])
    expect(quiet.worstMs).toBeLessThan(2500)
  })

  test('a dead disk gets a bounded number of bytes, and every write times out', () => {
    const cluster = start(DISTANT)
    cluster.stall(60_000)
    const burst = cluster.burst('heavy', 200, 1500)
    cluster.run(6900)
    expect(cluster.admission.metrics.inflightBytes).toBeLessThan(1.6 * SIZES.windowBytesMax)
    cluster.run(200)
    expect(burst.failures).toEqual(new Array(200).fill('TIMEOUT'))
    expect(cluster.admission.metrics).toMatchObject({ queuedCount: 0, inflightBytes: 0 })
    expect(cluster.budget.bytesOf('proposals')).toBe(0)
  })
})
