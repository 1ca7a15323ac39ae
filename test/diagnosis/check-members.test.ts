// Goal: the advice for a member that serves no clients yet loses no data. Method: observations of
// members, of which one has not responded to the status call.
import { expect, test } from 'vitest'
import { STARTUP_STATES, startupStateText } from '../../src/base/health-state.js'
import { memberId } from '../../src/base/ids.js'
import { checkMembers } from '../../src/diagnosis/check-members.js'
import type { Observation } from '../../src/diagnosis/examination.js'
import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'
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

test('a permanent learner is not to be promoted, and does not hide an even number of voters', () => {
  const member = Member.create({ ID: memberId(9n), name: 'm9', isLearner: true })
  const voters = [1n, 2n, 3n, 4n].map((id) => observe(id))
  const names = new Map([['permanent-learners', 'm8,m9']])
  expect(report(...voters, observe(9n, { member }))).toContain('member promote 9')
  for (const source of [{ flags: names }, { settings: names }]) {
    const findings = report(...voters, observe(9n, { member, ...source }))
    expect(findings).not.toContain('promote')
    expect(findings).toContain('4 voters tolerate no more failures than 3')
  }
})

test('the advice to join mentions credentials if the cluster has users', () => {
  const adviceAt = (revision: number): string => {
    const metrics = new MemberMetrics(
      `etcd_server_go_version{server_go_version="node"} 1\netcd_debugging_auth_revision ${revision}`,
    )
    const member = Member.create({ ID: memberId(1n), name: 'm1', clientURLs: ['http://m1'] })
    return report(observe(1n, { member, metrics }), observe(2n, { metrics }), observe(3n, SILENT))
  }
  expect(adviceAt(1)).toContain('--join http://m1; it then replaces')
  expect(adviceAt(4)).toMatch(/--join http:..m1 \(with authentication, also --join-token/)
})
