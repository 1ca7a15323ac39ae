// Goal: --force-new-cluster never leaves a cluster without a voter, and cuts all ties to the old one. Method: members start
// in this process, mostly on WALs written entry by entry.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { clusterId, logIndex, memberId, NO_MEMBER, term } from '../../../src/base/ids.js'
import { counterBytes, textRow } from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { readMemberLog } from '../../../src/cmd/etcdutl/datadir/member-files.js'
import { writeDatabase, writeMemberLog } from '../../../src/cmd/etcdutl/datadir/write-files.js'
import { encodeMember } from '../../../src/core/membership/cluster-member.js'
import { saveNewMember, saveRemoval } from '../../../src/core/membership/membership-tree.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { WalMetadata } from '../../../src/wire/disk-messages.js'
import { ConfChange, ConfState, Entry, type Snapshot } from '../../../src/wire/raftpb.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { run } from '../../cmd/etcdutl/offline.js'
import { createDirectory, startPair, startWith } from '../../config/every-flag/running.js'

const [OWN, OTHER] = [memberId(1n), memberId(2n)]
const FORCE = '--force-new-cluster'
const log = new MemoryLog()

const memberOf = (id: typeof OWN, url = `http://127.0.0.${id}:0`) => ({
  id,
  peerUrls: [url],
  clientUrls: [],
  name: '',
  isLearner: false,
})
const add = (id: typeof OWN, url?: string): Uint8Array => {
  const context = new TextEncoder().encode(encodeMember(memberOf(id, url)))
  return ConfChange.encode({ type: 'ConfChangeAddNode', nodeId: id, context })
}
const remove = (nodeId: typeof OWN): Uint8Array =>
  ConfChange.encode({ type: 'ConfChangeRemoveNode', nodeId })

/** The data directory of member OWN with these committed changes. */
async function directoryWith(changes: readonly Uint8Array[], snapshot?: Snapshot) {
  const dataDir = join(createDirectory(), 'data')
  const [snapDir, walDir] = [join(dataDir, 'member/snap'), join(dataDir, 'member/wal')]
  mkdirSync(snapDir, { recursive: true })
  const entries = changes.map((data, at) =>
    Entry.create({ type: 'EntryConfChange', term: term(1), index: logIndex(at + 1), data }),
  )
  const hardState = { term: term(1), vote: NO_MEMBER, commit: logIndex(entries.length) }
  const metadata = WalMetadata.encode({ NodeID: OWN, ClusterID: clusterId(9n) })
  await writeMemberLog({ snapDir, walDir, log }, { metadata, entries, hardState, snapshot })
  const applied = textRow('consistent_index', counterBytes(snapshot?.metadata.index ?? 0))
  await writeDatabase(join(snapDir, 'db'), [
    { name: 'key', rows: () => [] },
    { name: 'meta', rows: () => [applied] },
  ])
  return { dataDir, read: () => readMemberLog({ snapDir, walDir, log }) }
}

function snapshotAfterRemoval(): Snapshot {
  const tree = new V2Store()
  for (const id of [OWN, OTHER]) saveNewMember(tree, memberOf(id))
  saveRemoval(tree, OWN)
  const confState = ConfState.create({ voters: [OTHER] })
  return { data: tree.saveNoCopy(), metadata: { confState, index: logIndex(3), term: term(1) } }
}

const REMOVAL = [add(OWN), add(OTHER), remove(OWN)]

test.each([
  ['WAL', undefined],
  ['snapshot', snapshotAfterRemoval()],
])('a member that its %s lists as removed is rejected, and the WAL is unchanged', async (_, snap) => {
  const { dataDir, read } = await directoryWith(REMOVAL, snap)
  const before = read()
  await expect(startWith([FORCE], dataDir)).rejects.toThrow(
    /member 1 was removed from its cluster.*etcdutl rescue/,
  )
  expect(read()).toEqual(before)
})

test('a WAL that removes the last voter fails the start with a command that works', async () => {
  const { dataDir } = await directoryWith([...REMOVAL, add(OWN), remove(OTHER)])
  const error = await startWith([], dataDir).then(() => '', String)
  expect(error).toContain('WAL entry 5 removes the last voter')
  const rescued = join(createDirectory(), 'rescued')
  const command = /"etcdutl (.*)"/.exec(error)?.[1]?.replace('NEW-DIR', rescued) ?? ''
  expect(await run(...command.split(' '))).toMatchObject({ code: 0 })
  const { server } = await startWith([], rescued)
  expect(server.member.membership.votingMemberIds()).toEqual([server.member.id])
})

test.each([
  [[]],
  [[FORCE]],
])('a requested removal of the last voter is skipped, with flags %j', async (flags) => {
  const requested = ConfChange.encode({ id: 7n, type: 'ConfChangeRemoveNode', nodeId: OWN })
  const { dataDir } = await directoryWith([add(OWN), requested])
  const { server } = await startWith(flags, dataDir)
  expect(server.member.membership.votingMemberIds()).toEqual([OWN])
})

test('a member that is not in its WAL takes over a peer URL that another member had', async () => {
  // The rejected update gives OWN this URL in place of the default, http://localhost:2380.
  const url = 'http://127.0.0.2:0'
  const update = ConfChange.encode({
    ...ConfChange.decode(add(OWN, url)),
    type: 'ConfChangeUpdateNode',
  })
  const { dataDir } = await directoryWith([add(OTHER, url), update])
  const { server } = await startWith([FORCE], dataDir)
  expect(server.member.membership.members()).toMatchObject([{ id: OWN, peerUrls: [url] }])
})

test.each([
  ['WAL', 1000],
  ['snapshot', 2],
])('a former member in the %s never becomes a peer', async (place, snapshotCount) => {
  const [one] = await startPair('http', [`--snapshot-count=${snapshotCount}`])
  if (place === 'snapshot') await one.line('saved snapshot')
  await one.server.stop()
  // Each start replays the membership changes after the last snapshot.
  for (const flags of [[FORCE], []]) {
    const { server, line, lines } = await startWith(flags, one.dataDir)
    await line('removed member')
    expect(lines.filter(({ message }) => message.endsWith(' peer'))).toEqual([])
    await server.stop()
  }
})
