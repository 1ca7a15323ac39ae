// Goal: a member that is running but serves no clients yet is never to be removed or replaced.
// Method: observations of three members, of which one has not responded to the status call.
import { expect, test } from 'vitest'
import { STARTUP_STATES, startupStateText } from '../../src/base/health-state.js'
import { memberId } from '../../src/base/ids.js'
import { checkMembers } from '../../src/diagnosis/check-members.js'
import type { Observation } from '../../src/diagnosis/examination.js'
import { Member, StatusResponse } from '../../src/wire/rpc.js'

const observe = (id: bigint, changes: Partial<Observation> = {}): Observation => ({
  member: Member.create({ ID: memberId(id), name: `m${id}` }),
  name: `m${id}`,
  endpoint: `http://m${id}`,
  status: StatusResponse.create({ version: '3.7.4', leader: memberId(1n) }),
  failure: '',
  metrics: undefined,
  flags: new Map(),
  clockAheadMs: undefined,
  certificateEndMs: undefined,
  ...changes,
})

function reportOn(startupState: Observation['startupState']): string {
  const silent = observe(3n, { status: undefined, failure: 'timed out', startupState })
  const observations = [observe(1n), observe(2n), silent]
  const examination = { observations, alarms: [], prefixes: [], unseen: [], nowMs: Date.now() }
  return JSON.stringify(checkMembers(examination))
}

test.each(STARTUP_STATES)('a member in the state %s is not to be removed', (state) => {
  expect(reportOn(undefined)).toContain('member remove')
  expect(reportOn(state)).toContain(`It is ${startupStateText(state)}, and serves no clients yet.`)
  expect(reportOn(state)).not.toMatch(/remove|replace/)
})
