// Goal: the console explains the cluster's health, the effect of a membership change on the quorum,
// and how to start a new member. Method: fixed cases.

import { expect, test } from 'vitest'
import { clusterHealth } from '../../../../console/data/cluster/cluster-health.js'
import { quorumOf, votesText } from '../../../../console/data/cluster/quorum.js'
import { checkStartSettings } from '../../../../console/data/cluster/start-command.js'
import { shellWord } from '../../../../console/data/shell-word.js'

test('more than half of the voters are a quorum', () => {
  expect([1, 2, 3, 4, 5].map(quorumOf)).toEqual([1, 2, 2, 3, 3])
})

test.each([
  [{ count: 1, connected: 1 }, /^one voter, which is a single point of failure/],
  [{ count: 2, connected: 2 }, /^2 voters and a quorum of 2\. If one more member fails/],
  [{ count: 2, connected: 1 }, /With only 1 connected, writes stop\.$/],
  [{ count: 3, connected: 3 }, /^3 voters and a quorum of 2\.$/],
  [{ count: 3, connected: 2 }, /If one more member fails, writes stop\.$/],
  [{ count: 4, connected: 2 }, /^4 voters and a quorum of 3\. With only 2 connected/],
])('%j: %s', (voters, text) => {
  expect(votesText(voters)).toMatch(text)
})

test('any member name is quoted as one shell word', () => {
  expect(shellWord('m1=http://10.0.0.1:2380')).toBe('m1=http://10.0.0.1:2380')
  expect(shellWord("a'; rm -rf $HOME")).toBe(`'a'\\''; rm -rf $HOME'`)
  expect(shellWord('')).toBe("''")
})

const three = { voters: { count: 3, connected: 3 }, missing: [], memberCount: 3 }
const well = { ...three, hasLeader: true, health: 'ok' }

test('a cluster is healthy only with all of its members', () => {
  expect(clusterHealth(well)).toEqual({ kind: 'good', text: 'healthy' })
  const oneDown = { ...well, voters: { count: 3, connected: 2 }, missing: ['m3'] }
  expect(clusterHealth(oneDown)).toMatchObject({ kind: 'weak', text: '1 of 3 members unreachable' })
  expect(clusterHealth(oneDown).advice).toMatch(/^This member cannot reach m3\. The cluster has 3 /)
  expect(clusterHealth({ ...well, health: 'NOSPACE' })).toMatchObject({ kind: 'bad' })
  expect(clusterHealth({ ...well, hasLeader: false })).toMatchObject({ text: 'no leader' })
})

test('without a quorum, the advice names the members to start', () => {
  const voters = { count: 3, connected: 1 }
  const alone = { ...well, voters, missing: ['m2', 'm3'], hasLeader: false }
  const { kind, text, advice } = clusterHealth(alone)
  expect([kind, text]).toEqual(['bad', 'no quorum'])
  expect(advice).toMatch(/only 1 of 3 voters.*cannot reach m2 and m3.*etcdutl rescue/)
  expect(advice).not.toContain('snapshot')
})

test("a new member cannot have another member's own URL, but may share a common one", () => {
  const shared = 'http://balancer:2379'
  const members = [
    { ID: '1', name: 'a', clientURLs: ['http://10.0.0.1:2379', 'http://localhost:2379', shared] },
    { ID: '2', name: 'b', clientURLs: [shared] },
  ]
  const check = (url: string) => () => checkStartSettings({ name: 'c', clientUrls: [url] }, members)
  expect(check('http://10.0.0.1:2379')).toThrow('belongs to the member a')
  for (const url of ['http://localhost:2379', shared]) expect(check(url)).not.toThrow()
})
