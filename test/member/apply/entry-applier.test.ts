// Goal: a restart replays the Raft log without applying anything twice. Method: entries around the
// consistent index, and a state machine that records its input.
import { expect, test } from 'vitest'
import { logIndex, term } from '../../../src/base/ids.js'
import { EntryApplier, type EntryApplierOptions } from '../../../src/member/apply/entry-applier.js'
import { sealEncoded } from '../../../src/wire/raft-envelope.js'
import type { Entry } from '../../../src/wire/raftpb.js'
import { PutRequest } from '../../../src/wire/rpc.js'
import { optionsWith } from '../options-with.js'

const STORED = 5

/** The state machine needs `sliceCount` calls for its first request. */
function applierOver(sliceCount = 1) {
  let slicesLeft = sliceCount
  const applied: string[] = []
  const replayed: string[] = []
  const reached: number[] = []
  const backend = {
    consistentIndex: STORED,
    setConsistentIndex: (index: number) => {
      backend.consistentIndex = index
      reached.push(index)
    },
  }
  const machine = {
    apply: ({ request }: { request: PutRequest }) => {
      if (--slicesLeft > 0) return undefined
      applied.push(new TextDecoder().decode(request.key))
      return { outcome: { kind: 'applied' }, events: [], isOverQuota: false }
    },
    replay: ({ operation }: { operation: string }) => {
      replayed.push(operation)
    },
  }
  const nothing = (): undefined => undefined
  const options = optionsWith<EntryApplierOptions>({
    clock: { monotonicMs: () => 0 },
    proposals: { has: () => false, ofPayload: nothing, settle: nothing },
    plainPasswords: { hashed: (opened) => opened },
    reactions: { onV3Applied: nothing, onV3Slice: nothing },
    times: { applied: nothing },
    current: { state: { backend, machine, store: { currentRevision: 1 } } as never },
  })
  return { applier: new EntryApplier(options), applied, replayed, reached }
}

const putAt = (index: number): Entry => {
  const request = PutRequest.encode({ key: new TextEncoder().encode(`at ${index}`) })
  const header = { ID: BigInt(index), username: '', authRevision: 0 }
  const data = sealEncoded('put', request, header as never)
  return { type: 'EntryNormal', term: term(1), index: logIndex(index), data }
}

test('entries up to the consistent index are skipped, and later ones are applied', () => {
  const { applier, applied, replayed, reached } = applierOver()
  for (const index of [STORED - 1, STORED, STORED + 1, STORED + 2]) applier.apply(putAt(index))
  expect(applied).toEqual([`at ${STORED + 1}`, `at ${STORED + 2}`])
  expect(replayed).toEqual([])
  expect(reached).toEqual([STORED + 1, STORED + 2])
})

test('an entry reaches the consistent index with its last slice, so a crash cannot skip its rest', () => {
  const { applier, applied, reached } = applierOver(3)
  const entry = putAt(STORED + 1)
  expect([applier.apply(entry), applier.apply(entry), reached]).toEqual([false, false, []])
  expect([applier.apply(entry), reached]).toEqual([true, [STORED + 1]])
  expect(applied).toEqual([`at ${STORED + 1}`])
})

test('a cluster entry at or below the consistent index is replayed', () => {
  const { applier, applied, replayed, reached } = applierOver()
  const header = { ID: 1n, username: '', authRevision: 0 }
  const data = sealEncoded('clusterMemberAttrSet', new Uint8Array(0), header as never)
  applier.apply({ ...putAt(STORED), data })
  expect([applied, replayed, reached]).toEqual([[], ['clusterMemberAttrSet'], []])
})
