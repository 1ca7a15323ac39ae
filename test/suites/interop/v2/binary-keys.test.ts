// Goal: v2 keys and values are bytes, identical on all members of a mixed cluster. Method: write,
// compare and delete random bytes, mostly invalid UTF-8, alternately through Debian's etcd 3.4 and
// ours; compare each key and the whole tree on all members, also after ours restarts from a
// snapshot.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import type { MemberProcess } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { askV2 } from '../support/scenarios/v2-content.js'
import { untilReady } from '../support/until.js'

const KEYS = 60
/** Low, so that our member has a v2 snapshot when it restarts. */
const SNAPSHOT_COUNT = 40

/** Numbers below `bound`, the same in every run. */
function numbers(): (bound: number) => number {
  let state = 12_345
  return (bound) => {
    state = (state * 1_103_515_245 + 12_345) % 2 ** 31
    return Math.floor((state / 2 ** 31) * bound)
  }
}

const escaped = (bytes: readonly number[]): string =>
  bytes.map((byte) => `%${byte.toString(16).padStart(2, '0')}`).join('')

describeWith(['etcd', 'etcdctl', 'daemon'], 'binary v2 keys and values', () => {
  let cluster: Cluster
  const keys = new Set<string>()
  logsOnFailure(() => cluster)

  beforeAll(async () => {
    const flags = ['--enable-v2', '--snapshot-count', String(SNAPSHOT_COUNT)]
    cluster = await Cluster.start({ name: 'v2-bytes', kinds: ['etcd', 'ours', 'etcd'], flags })
  })
  afterAll(() => cluster?.destroy())

  const ask = (member: MemberProcess, method: string, key: string, query = '') =>
    askV2(member, `/v2/keys/${key}${query}`, { method })

  /**
   * Asserts that all members have the same index, the same response for each key, and the same
   * tree.
   */
  async function expectEqual(): Promise<void> {
    const told: string[] = []
    for (const member of cluster.members) {
      const answers = [await ask(member, 'GET', '', '?recursive=true&sorted=true&quorum=true')]
      for (const key of keys) answers.push(await ask(member, 'GET', key))
      told.push(answers.map(({ status, index, body }) => `${status} ${index} ${body}`).join(''))
    }
    expect(told[1]).toBe(told[0])
    expect(told[2]).toBe(told[0])
  }

  test('are the same on all members, whichever handled the request', async () => {
    const below = numbers()
    const bytes = (from: number): number[] =>
      Array.from({ length: 1 + below(3) }, () => from + below(256 - from))
    const wrong: string[] = []
    for (let count = 0; count < KEYS; count++) {
      const member = cluster.members[count % 3]
      const other = cluster.members[(count + 1) % 3]
      if (member === undefined || other === undefined) throw new Error('three members')
      // From 0x80 on: no slash and no dot, which would make a path of it.
      const key = `d${below(4)}/${escaped(bytes(0x80))}`
      const [value, next] = [escaped(bytes(0)), escaped(bytes(0))]
      keys.add(key)
      const expectStatus = async (asked: ReturnType<typeof ask>, statuses: number[]) => {
        const { status, body } = await asked
        if (!statuses.includes(status)) wrong.push(`${key} ${value} ${next}: ${status} ${body}`)
      }
      await expectStatus(ask(member, 'PUT', key, `?value=${value}`), [200, 201])
      const swap = `?prevValue=${next}&value=${next}`
      await expectStatus(ask(other, 'PUT', key, swap), next === value ? [200] : [412])
      await expectStatus(ask(other, 'PUT', key, `?prevValue=${value}&value=${next}`), [200])
      if (count % 5 === 0)
        await expectStatus(ask(member, 'DELETE', key, `?prevValue=${next}`), [200])
    }
    expect(wrong).toEqual([])
    await expectEqual()
  })

  test('are the same after our member restarts from its snapshot', async () => {
    const [, ours] = cluster.members
    if (ours === undefined) throw new Error('no member of ours')
    await ours.kill()
    ours.start()
    await untilReady(
      'it serves',
      async () => (await ask(ours, 'GET', '', '?quorum=true')).status === 200,
    )
    await expectEqual()
  })
})
