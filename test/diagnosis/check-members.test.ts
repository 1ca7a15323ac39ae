// Goal: the advice for a member that serves no clients yet loses no data. Method: observations of
// members, of which one has not responded to the status call.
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

const SILENT = { status: undefined, failure: 'timed out' }

function report(...observations: Observation[]): string {
  const examination = { observations, alarms: [], prefixes: [], unseen: [], nowMs: Date.now() }
  return JSON.stringify(checkMembers(examination))
}

const reportOn = (startupState: Observation['startupState']): string =>
  report(observe(1n), observe(2n), observe(3n, { ...SILENT, startupState }))

test.each(STARTUP_STATES)('a member in the state %s is not to be removed', (state) => {
  expect(reportOn(undefined)).toContain('member remove')
  expect(reportOn(state)).toContain(`It is ${startupStateText(state)}, and serves no clients yet.`)
  expect(reportOn(state)).not.toMatch(/remove|replace/)
})

test('--force-new-cluster undoes a wrong member add only if no other voter has ever started', () => {
  const added = observe(3n, { ...SILENT, member: Member.create({ ID: memberId(3n) }) })
  expect(report(observe(1n), added)).toContain('restart m1 once with --force-new-cluster')
  expect(report(observe(1n), observe(2n, SILENT), added)).not.toContain('--force-new-cluster')
})
