// Goal: a restart from a snapshot logs the same lines and fields as etcd 3.5. Method: compare the
// lines for a known state.
import { expect, test } from 'vitest'
import { clusterId, logIndex, memberId, term } from '../../../src/base/ids.js'
import { logRecovery } from '../../../src/member/compose/recovery-messages.js'
import type { ReplicatedState } from '../../../src/member/replicated-state.js'
import type { Log } from '../../../src/ports/log.js'

test('a restart from a snapshot names its size, the members and the cluster version', () => {
  const lines: [string, unknown][] = []
  const log = { info: (text: string, fields: unknown) => lines.push([text, fields]) }
  const id = memberId(0x1914n)
  const confState = {
    voters: [id],
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  }
  logRecovery(
    { log: log as unknown as Log, start: { id, clusterId: clusterId(0x46n) } },
    {
      data: new Uint8Array(7080),
      metadata: { index: logIndex(12), term: term(2), confState },
    },
    {
      backend: { sizeBytes: 20480, inUseBytes: 12288 },
      membership: {
        version: { major: 3, minor: 5, patch: 0 },
        members: () => [{ id, peerUrls: ['http://127.0.0.1:2380'] }],
      },
    } as unknown as ReplicatedState,
  )
  expect(lines).toEqual([
    ['recovered v2 store from snapshot', { 'snapshot-index': 12, 'snapshot-size': '7.1 kB' }],
    [
      'recovered v3 backend from snapshot',
      {
        'backend-size-bytes': 20480,
        'backend-size': '20 kB',
        'backend-size-in-use-bytes': 12288,
        'backend-size-in-use': '12 kB',
      },
    ],
    ['enabled capabilities for version', { 'cluster-version': '3.5' }],
    [
      'recovered/added member from store',
      {
        'cluster-id': '46',
        'local-member-id': '1914',
        'recovered-remote-peer-id': '1914',
        'recovered-remote-peer-urls': ['http://127.0.0.1:2380'],
      },
    ],
    ['set cluster version from store', { 'cluster-version': '3.5' }],
  ])
})
