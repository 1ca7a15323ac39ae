// Goal: a leader that has removed itself does not count as a quorum, even if only one voter
// remains. Method: Raft cores with manual message delivery.
import { expect, test } from 'vitest'
import { ConfChange } from '../../../src/wire/raftpb.js'
import { HandGroup } from './hand-group.js'
import { bytes, ONE, TWO } from './one-core.js'

test('a leader that has removed itself serves no read without the remaining voter', () => {
  const group = HandGroup.led({ voters: [ONE, TWO] })
  const removal = ConfChange.create({ type: 'ConfChangeRemoveNode', nodeId: ONE })
  for (const id of [ONE, TWO]) group.core(id).applyConfChange(removal)
  group.core(ONE).readIndex(bytes('in time'))
  group.settle()
  group.elect(TWO, [TWO])
  group.core(ONE).readIndex(bytes('late'))
  group.settle()
  expect(group.reads(ONE)).toEqual(['in time at 2'])
})
