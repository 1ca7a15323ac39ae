// Goal: a leader answers a read only when a quorum has followed it since the read began, whatever arrives late or twice.
// Method: cores whose messages are carried by hand.
import { describe, expect, test } from 'vitest'
import { HandGroup } from './hand-group.js'
import { bytes, ONE, THREE, TWO } from './one-core.js'

describe('a question that is asked again', () => {
  test('lets no late answer to its first round confirm a newer read', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE] })
    group.core(TWO).readIndex(bytes('old'))
    const [question] = group.take(TWO)
    group.deliver([question])
    group.deliver(group.take(ONE))
    const late = group.take(THREE)
    group.deliver(group.take(TWO))
    expect(group.take(ONE)).toMatchObject([{ type: 'MsgReadIndexResp' }])

    group.elect(TWO, [TWO, THREE])
    group.core(ONE).readIndex(bytes('new'))
    group.deliver([question, ...late])
    group.take(ONE)
    expect(group.reads(ONE)).toEqual([])
  })

  test('is answered when only its second round is confirmed', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE] })
    group.core(ONE).readIndex(bytes('read'))
    group.take(ONE)
    group.core(ONE).readIndex(bytes('read'))
    group.settle()
    expect(group.reads(ONE)).toContain('read at 2')
  })
})
