// Goal: a member publishes its attributes in a form that every member reads, and logs failures in
// etcd's words. Method: a member with scripted outcomes that records the form, and a fake clock.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { clusterId, memberId } from '../../../src/base/ids.js'
import { parseVersion } from '../../../src/core/membership/cluster-version.js'
import { Membership } from '../../../src/core/membership/membership.js'
import type { ProposalOutcome } from '../../../src/member/raft/pending-proposals.js'
import { type Publication, publishMember } from '../../../src/server/bootstrap/publish-member.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

/** Longer than the wait for a new cluster's version, and than the retry interval. */
const LONG_MS = 5000

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

async function published(publication: Publication): Promise<void> {
  const done = publishMember(publication)
  await vi.advanceTimersByTimeAsync(LONG_MS)
  await done
}

interface Given {
  readonly version?: string
  readonly memberCount: number
  /** One for each attempt; later attempts succeed. */
  readonly outcomes?: ProposalOutcome[]
  /** The version of the etcd peer. */
  readonly etcd?: string
}

function publicationOf({ version, memberCount, outcomes = [], etcd = '3.7.4' }: Given) {
  const others = [{ version: parseVersion(etcd), isOfThisProgram: false }]
  const members = Array.from({ length: memberCount }, (_, at) => ({
    id: memberId(BigInt(at + 1)),
    peerUrls: [`http://p${at}:1`],
    isLearner: false,
    name: '',
    clientUrls: [],
  }))
  const membership = new Membership({
    clusterId: clusterId(2n),
    stored: { members, removed: [], version: parseVersion(version ?? '') },
  })
  const forms: string[] = []
  const answer = (form: string, done: (outcome: ProposalOutcome) => void): void => {
    forms.push(form)
    done(outcomes.shift() ?? ({ kind: 'applied' } as ProposalOutcome))
  }
  const log = new MemoryLog()
  const publication: Publication = {
    member: {
      id: memberId(1n),
      clusterId: clusterId(2n),
      membership,
      linearize: (done) => done(undefined),
      askOthers: (done) => done(others),
      publish: (_attributes, _path, done) => answer('v2', done),
      propose: (operation, _encoded, done) => answer(operation, done),
    },
    name: 'n',
    clientUrls: ['http://a:1'],
    log,
    isEnding: () => false,
  }
  return { publication, membership, forms, log }
}

test('publishing is retried until it succeeds, and failures are logged', async () => {
  const failed = (code: 'TOO_MANY_REQUESTS' | 'TIMEOUT') => ({ kind: 'failed', code }) as const
  const outcomes = [failed('TOO_MANY_REQUESTS'), failed('TIMEOUT')]
  const { publication, log } = publicationOf({ version: '3.7.0', memberCount: 3, outcomes })
  await published(publication)
  expect(log.lines.map(({ message, fields }) => [message, fields.error])).toEqual([
    ['failed to publish local member to cluster through raft', 'etcdserver: request timed out'],
    ['published local member to cluster through raft', undefined],
  ])
})

test.each<[given: Given, form: string]>([
  [{ memberCount: 1 }, 'clusterMemberAttrSet'],
  [{ memberCount: 3 }, 'v2'],
  [{ memberCount: 1, version: '3.4.0' }, 'v2'],
  [{ memberCount: 3, version: '3.4.0' }, 'v2'],
  [{ memberCount: 3, version: '3.5.0' }, 'clusterMemberAttrSet'],
])('with %j, attributes are published as %s', async (given, form) => {
  const { publication, forms } = publicationOf(given)
  await published({ ...publication, isEnding: () => true })
  expect(forms).toEqual([form])
})

test.each([
  ['3.7.4', ['v2', 'clusterMemberAttrSet']],
  ['3.6.17', ['v2']],
])('with etcd %s, the forms used once the cluster is at 3.5 are %j', async (etcd, expected) => {
  const { publication, membership, forms } = publicationOf({ memberCount: 3, etcd })
  let isAsked = false
  const askOthers: typeof publication.member.askOthers = (done) => {
    isAsked = true
    publication.member.askOthers(done)
  }
  await published({ ...publication, member: { ...publication.member, askOthers } })
  expect(forms).toEqual(['v2'])
  membership.setVersion({ major: 3, minor: 5, patch: 0, preRelease: '' }, {})
  await vi.advanceTimersByTimeAsync(LONG_MS)
  expect([isAsked, forms]).toEqual([true, expected])
})

test('a request above --max-request-bytes fails the start and is not retried', async () => {
  const outcomes: ProposalOutcome[] = [{ kind: 'failed', code: 'REQUEST_TOO_LARGE' }]
  const { publication } = publicationOf({ version: '3.7.0', memberCount: 3, outcomes })
  const result = publishMember(publication).then(() => 'published', String)
  await vi.advanceTimersByTimeAsync(LONG_MS)
  expect(await result).toContain('larger than --max-request-bytes')
})
