// Goal: a downgrade completes once every member is at the target, and no member gets an entry that
// would crash it. Method: the service with its own membership, and peers with fake versions.
import { expect, test } from 'vitest'
import { clusterId, memberId } from '../../../src/base/ids.js'
import { parseVersion } from '../../../src/core/membership/cluster-version.js'
import { Membership } from '../../../src/core/membership/membership.js'
import {
  DowngradeService,
  type DowngradeServiceOptions,
} from '../../../src/member/cluster/downgrade-service.js'
import { DowngradeInfoSetRequest } from '../../../src/wire/raft-request.js'
import { settingsWith } from '../../config/every-flag/from-flags.js'
import { optionsWith } from '../options-with.js'

interface Given {
  readonly cluster: string
  /** Target of the downgrade in progress. */
  readonly target?: string
  /** The versions that the other two members report. */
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
    settings: settingsWith(`--downgrade-check-time=${checkMs}ms`),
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
  [
    'the other members run the target version',
    { cluster: '3.6.0', target: '3.6.0', others: ['3.6.1', '3.6.17'] },
    1,
  ],
  [
    'the periodic check is disabled',
    { cluster: '3.6.0', target: '3.6.0', others: ['3.6.1'], checkMs: 0 },
    0,
  ],
  [
    'a member is above the target version',
    { cluster: '3.6.0', target: '3.6.0', others: ['3.7.1', '3.6.17'] },
    0,
  ],
  [
    'a member does not respond',
    { cluster: '3.6.0', target: '3.6.0', others: [undefined, '3.6.1'] },
    0,
  ],
  ['no downgrade is in progress', { cluster: '3.6.0', others: ['3.6.1', '3.6.17'] }, 0],
  [
    'a member would exit on the entry',
    { cluster: '3.4.0', target: '3.4.0', others: ['3.4.23'] },
    0,
  ],
])('the leader ends a downgrade or waits: %s', (_what, given, count) => {
  const { service, proposed } = serviceWith(given)
  service.tick()
  expect(proposed).toEqual(Array(count).fill({ enabled: false, ver: '' }))
})

test.each<[others: Given['others'], failure: string | undefined]>([
  [['3.5.1', '3.5.33'], undefined],
  [['3.4.23', '3.5.33'], 'DOWNGRADE_UNKNOWN_TO_MEMBER'],
  [[undefined, '3.5.33'], 'DOWNGRADE_UNKNOWN_TO_MEMBER'],
])('cancelling a downgrade with peers %j gives %s', (others, failure) => {
  const { service, proposed } = serviceWith({ cluster: '3.4.0', target: '3.4.0', others })
  let answer: string | undefined
  service.cancel((code) => {
    answer = code
  })
  expect(answer).toBe(failure)
  expect(proposed).toHaveLength(failure === undefined ? 1 : 0)
})
