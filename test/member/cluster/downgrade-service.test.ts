// Goal: a downgrade ends by itself when every member is there, and no member is sent an entry that ends it.
// Method: the service with a membership of its own, and peers that name the versions that the test sets.
import { expect, test } from 'vitest'
import { clusterId, memberId } from '../../../src/base/ids.js'
import { parseVersion } from '../../../src/core/membership/cluster-version.js'
import { Membership } from '../../../src/core/membership/membership.js'
import {
  DowngradeService,
  type DowngradeServiceOptions,
} from '../../../src/member/cluster/downgrade-service.js'
import { DowngradeInfoSetRequest } from '../../../src/wire/raft-request.js'
import { optionsWith } from '../options-with.js'

interface Given {
  readonly cluster: string
  /** Target of the downgrade under way. */
  readonly target?: string
  /** What the other two members answer as their versions. */
  readonly others: readonly (string | undefined)[]
  /** `--downgrade-check-time`, ms. */
  readonly checkMs?: number
}

function serviceWith({ cluster, target, others, checkMs = 1000 }: Given): {
  service: DowngradeService
  proposed: { enabled: boolean; ver: string }[]
} {
  const proposed: { enabled: boolean; ver: string }[] = []
  const members = others.map((_version, at) => ({
    id: memberId(BigInt(at + 2)),
    peerUrls: [`http://p${at}:1`],
    isLearner: false,
    name: '',
    clientUrls: [],
  }))
  const membership = new Membership({
    clusterId: clusterId(1n),
    stored: { members, removed: [], version: parseVersion(cluster) },
    ...(target !== undefined && { downgrade: { isEnabled: true, targetVersion: target } }),
  })
  const ignore = (): void => undefined
  const options = optionsWith<DowngradeServiceOptions>({
    id: memberId(1n),
    log: { info: ignore, warn: ignore },
    leaderCalls: { versions: (_members, done) => done(others) },
    settings: { downgradeCheckMs: checkMs },
    admission: {
      propose: (_operation, encoded) => {
        const { enabled, ver } = DowngradeInfoSetRequest.decode(encoded)
        proposed.push({ enabled, ver })
      },
    },
    reads: { linearize: (done) => done(undefined) },
    leadership: { isLeader: true },
    network: { isOfThisProgram: () => false },
    clock: { monotonicMs: () => 5000 },
    current: { state: { membership } },
  })
  const service = new DowngradeService(options)
  return { service, proposed }
}

test.each<[what: string, given: Given, count: number]>([
  ['one holds the version', { cluster: '3.6.0', target: '3.6.0', others: ['3.6.1', '3.6.17'] }, 1],
  ['no one is to look', { cluster: '3.6.0', target: '3.6.0', others: ['3.6.1'], checkMs: 0 }, 0],
  ['one is above', { cluster: '3.6.0', target: '3.6.0', others: ['3.7.1', '3.6.17'] }, 0],
  ['one does not answer', { cluster: '3.6.0', target: '3.6.0', others: [undefined, '3.6.1'] }, 0],
  ['none is under way', { cluster: '3.6.0', others: ['3.6.1', '3.6.17'] }, 0],
  ['one would end at the entry', { cluster: '3.4.0', target: '3.4.0', others: ['3.4.23'] }, 0],
])('the leader ends a downgrade or waits: %s', (_what, given, count) => {
  const { service, proposed } = serviceWith(given)
  service.tick()
  expect(proposed).toEqual(Array(count).fill({ enabled: false, ver: '' }))
})

test.each<[others: Given['others'], failure: string | undefined]>([
  [['3.5.1', '3.5.33'], undefined],
  [['3.4.23', '3.5.33'], 'DOWNGRADE_UNKNOWN_TO_MEMBER'],
  [[undefined, '3.5.33'], 'DOWNGRADE_UNKNOWN_TO_MEMBER'],
])('beside members of %j an operator may end it: %s', (others, failure) => {
  const { service, proposed } = serviceWith({ cluster: '3.4.0', target: '3.4.0', others })
  let answer: string | undefined
  service.cancel((code) => {
    answer = code
  })
  expect(answer).toBe(failure)
  expect(proposed).toHaveLength(failure === undefined ? 1 : 0)
})
