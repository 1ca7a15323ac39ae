// Goal: the console shows alarms without a quorum, too. Method: errors as a member's status has them.
import { expect, test } from 'vitest'
import { alarmsOf } from '../../../../console/data/cluster/alarms.js'

test('alarms are read from the status of a member', () => {
  const errors = ['etcdserver: no leader', 'memberID:10610567938219391657 alarm:NOSPACE ']
  expect(alarmsOf([...errors, 'alarm:CORRUPT '])).toEqual([
    { memberID: '10610567938219391657', alarm: 'NOSPACE' },
    { memberID: undefined, alarm: 'CORRUPT' },
  ])
})
