// Goal: a new member accepts the streams of the other initial members before it has applied any entry.
import { expect, test } from 'vitest'
import { NO_MEMBER } from '../../../src/base/ids.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { bootstrapCluster } from '../../../src/server/bootstrap/find-start.js'
import { SnapshotFiles } from '../../../src/store/snapshot/snapshot-files.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { MemoryDisk } from '../../store/wal/memory-disk.js'

test('a member that bootstraps starts with the other initial members as its peers', async () => {
  const urlsByName = new Map(['a', 'b', 'c'].map((name) => [name, [`http://${name}:2380`]]))
  const initial = Membership.fromInitialCluster({ urlsByName, token: 'test' })
  if (initial.kind === 'refused') throw new Error(initial.reason)
  const { membership } = initial
  const [disk, log] = [new MemoryDisk(), new MemoryLog()]
  disk.makeDirectory('member/snap')
  const snapshots = new SnapshotFiles({ disk, directory: 'member/snap', log })
  const walOptions = { disk, directory: 'member/wal', segmentBytes: 1 << 20, log }
  const own = membership.memberByName('b')?.id ?? NO_MEMBER
  const { remotes } = await bootstrapCluster({ disk, walOptions, snapshots, log }, membership, own)
  expect(remotes.map(({ name }) => name).sort()).toEqual(['a', 'c'])
})
