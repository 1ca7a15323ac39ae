// Goal: the backend stores the ConfState in etcd's format. Method: the JSON of a simple and a joint
// configuration.
import { expect, test } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import { encodeConfState } from '../../../src/member/apply/conf-state-row.js'
import { ConfState } from '../../../src/wire/raftpb.js'

const ids = (...all: readonly bigint[]) => all.map(memberId)
const rowOf = (state: Partial<ConfState>) =>
  Buffer.from(encodeConfState(ConfState.create(state))).toString()

test('empty lists are left out, and ids are decimal', () => {
  expect(rowOf({ voters: ids(1n, 2n ** 64n - 1n) })).toBe(
    '{"voters":[1,18446744073709551615],"auto_leave":false}',
  )
  const joint = {
    voters: ids(1n),
    learners: ids(2n),
    votersOutgoing: ids(3n),
    learnersNext: ids(4n),
  }
  expect(rowOf({ ...joint, autoLeave: true })).toBe(
    '{"voters":[1],"learners":[2],"voters_outgoing":[3],"learners_next":[4],"auto_leave":true}',
  )
})
