// Goal: a member that is killed while it compacts, seals and merges segments loses nothing. Method:
// each of KILLED_COMPACTION_ROUNDS rounds (default 6) compacts, changes thousands of rows, and
// kills a member with small segments at a random moment. After each restart, its keys, revisions
// and HashKV must match those of a second member that got the same changes and is never killed.
import { describe, expect, test } from 'vitest'
import { testSeed } from '../../support/test-seed.mjs'
import { freePlace, loneMembers, type Place, serves } from '../interop/support/lone-members.js'
import { pause } from '../interop/support/until.js'
import { createRandom } from './random.js'

const ROUNDS = Number(process.env.KILLED_COMPACTION_ROUNDS ?? 6)
const SEED = testSeed()
const SMALL_SEGMENTS = { ETCD_TEST_SEGMENT_BYTES: '100000' }
const KEYS = 3000
const CHANGES_PER_ROUND = 4

interface Answer {
  readonly header: { readonly revision: string }
  readonly kvs?: readonly object[]
  readonly hash?: number
}

const base64 = (text: string): string => Buffer.from(text).toString('base64')

async function ask({ clientUrl }: Place, path: string, request: object): Promise<Answer> {
  const answer = await fetch(`${clientUrl}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(request),
  })
  const text = await answer.text()
  if (!answer.ok) throw new Error(`${path}: ${text}`)
  return JSON.parse(text)
}

/** Changes every key: some are deleted, to be created again by a later change. */
function changeOf(count: number): object {
  const success = Array.from({ length: KEYS }, (_, at) => {
    const key = base64(`kept/${at}`)
    return (at + count) % 5 === 0
      ? { request_delete_range: { key } }
      : { request_put: { key, value: base64(`${count}`) } }
  })
  return { success }
}

const listOf = (place: Place): Promise<Answer> =>
  ask(place, 'kv/range', { key: base64('kept/'), range_end: base64('kept0'), keys_only: true })

const revisionOf = async (place: Place): Promise<number> =>
  Number((await ask(place, 'kv/range', { key: base64('none') })).header.revision)

describe(`a member that merges segments (TEST_SEED=${SEED})`, () => {
  const members = loneMembers('killed-compaction', ['--max-txn-ops', String(KEYS)])

  test(`loses nothing in ${ROUNDS} kills`, async () => {
    const random = createRandom(SEED)
    const [place, twin] = [await freePlace(), await freePlace()]
    const member = await members.start('ours', 'killed', place)
    await members.start('ours', 'twin', twin)
    let count = 0
    let [revision, revisionTwin] = [await revisionOf(place), await revisionOf(twin)]
    expect(revision).toBe(revisionTwin)
    for (let round = 1; round <= ROUNDS; round++) {
      const isCompacted = revision > 10
      const compaction = { revision: revision - (round % 3) }
      if (isCompacted) {
        for (const each of [place, twin]) await ask(each, 'kv/compaction', compaction)
      }
      let changeMs = 0
      for (let change = 0; change < CHANGES_PER_ROUND; change++) {
        const startedMs = performance.now()
        await ask(place, 'kv/txn', changeOf(++count))
        changeMs = performance.now() - startedMs
        await ask(twin, 'kv/txn', changeOf(count))
        revision++
      }
      // In every other round one more change is in flight, and may be lost.
      const isChanging = round % 2 === 0
      if (isChanging) ask(place, 'kv/txn', changeOf(++count)).catch(() => undefined)
      await pause((random(1000) / 1000) * 2 * changeMs)
      await member.kill()
      member.start(undefined, SMALL_SEGMENTS)
      await serves(place)
      const found = await revisionOf(place)
      expect(found - revision, `round ${round}`).toBeOneOf(isChanging ? [0, 1] : [0])
      if (found > revision) await ask(twin, 'kv/txn', changeOf(count))
      revision = found
      const [list, listTwin] = [await listOf(place), await listOf(twin)]
      expect(list.kvs, `round ${round}`).toEqual(listTwin.kvs)
      expect(list.kvs?.length).toBeGreaterThan(KEYS / 2)
      const hashes = [place, twin].map((each) => ask(each, 'maintenance/hashkv', { revision }))
      const [hash, hashTwin] = await Promise.all(hashes)
      expect(hash?.hash, `round ${round}`).toBe(hashTwin?.hash)
    }
    expect(member.log()).not.toMatch(/is corrupt|rolling back|failed to merge/)
  })
})
