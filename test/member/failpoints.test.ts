// Goal: a member passes etcd's failpoints in the documented order, and a sleeping one delays only
// its own step. Method: in-memory members, with failpoints that print their names and manually
// completed sleeps.
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  armFailpoint,
  disarmFailpoint,
  enableFailpoints,
  FAILPOINT_NAMES,
} from '../../src/base/fault-injection/failpoints.js'
import { leaseId } from '../../src/base/ids.js'
import { MemberGroup } from './member-group.js'
import { TestClient } from './watch/test-client.js'

const passed: string[] = []
const sleeps = new Set<() => void>()
beforeEach(() => {
  passed.length = 0
  enableFailpoints({
    random: () => 0,
    sleep: () => undefined,
    panic: () => undefined,
    print: (line) => passed.push(line.replace('failpoint print: ', '')),
    delay: (_ms, done) => {
      sleeps.add(done)
      return () => sleeps.delete(done)
    },
  })
})
afterEach(() => {
  for (const name of FAILPOINT_NAMES) disarmFailpoint(name)
  sleeps.clear()
})

function print(pattern: RegExp): void {
  for (const name of FAILPOINT_NAMES) if (pattern.test(name)) armFailpoint(name, 'print')
}

async function wake(group: MemberGroup): Promise<void> {
  const all = [...sleeps]
  sleeps.clear()
  for (const done of all) done()
  await group.settle()
}

const SAVE = ['raftBeforeSave', 'walBeforeSync', 'walAfterSync', 'raftAfterSave']
const APPLY = 'beforeApplyOneEntryNormal'

test.each([
  [1, ['raftBeforeSaveWaitWalSync', ...SAVE, APPLY]],
  [2, [...SAVE, ...SAVE, APPLY, APPLY]],
])('a write to a cluster of %i is saved, then applied', async (count, expected) => {
  const group = await MemberGroup.start(count)
  print(/^raft.*Save|^wal|^beforeApply/)
  await group.put(0, 'a')
  expect(passed).toEqual(expected)
})

test('leader and follower pass different failpoints when they send', async () => {
  const group = await MemberGroup.start(2)
  print(/^raft.*Send/)
  await group.advance(100)
  expect(passed).toEqual(['raftBeforeLeaderSend', 'raftBeforeFollowerSend'])
  print(/Advance/)
  await group.put(0, 'a')
  expect(passed).toContain('raftBeforeAdvance')
})

test('a snapshot whose receipt fails is sent again, and passes the save and apply failpoints', async () => {
  const group = await MemberGroup.start(3, { settings: { catchUpEntries: 1 } })
  const behind = group.host(2)
  behind.isCutOff = true
  for (const key of 'abcd') await group.put(0, key)
  print(/Snap|snapDB|WALRelease/)
  armFailpoint('snapDBDirSyncError', '1*return("no sync")')
  armFailpoint('applyBeforeOpenSnapshot', 'sleep(1)')
  behind.isCutOff = false
  await group.advance(400)
  expect(passed.splice(0)).toEqual([
    ...['snapDBRenameBeforeDirSync', 'snapDBRenameBeforeDirSync'],
    ...['raftBeforeSaveSnap', 'raftAfterSaveSnap', 'raftAfterWALRelease'],
  ])
  expect(behind.member).toMatchObject({ isInstallingSnapshot: true, isServing: false })
  // A read waits for the state that replaces this one.
  const reads: unknown[] = []
  behind.member.linearize((failure) => reads.push([failure, behind.member.currentRevision]))
  await group.settle()
  await wake(group)
  expect(passed).toEqual(['applyAfterOpenSnapshot', 'raftBeforeApplySnap', 'raftAfterApplySnap'])
  expect([behind.member.isServing, reads]).toEqual([true, [[undefined, 5]]])
})

test('an apply failpoint delays each entry once, and later entries wait', async () => {
  const group = await MemberGroup.start(1)
  const { member } = group.host(0)
  armFailpoint(APPLY, 'sleep(1)')
  print(/ConfChange/)
  for (const key of 'ab') expect(await group.put(0, key)).toBe('waiting')
  member.members.add(member.members.newMember(['http://x:1'], true), () => undefined)
  const read = group.outcome((done) => member.linearize(done))
  expect(await read).toBe('waiting')
  await wake(group)
  expect([member.currentRevision, passed]).toEqual([2, []])
  await wake(group)
  expect([member.currentRevision, passed]).toEqual([3, ['beforeApplyOneConfChange']])
})

test('renewals and watchers pass their failpoints, and a sleep there keeps watchers unsynced', async () => {
  const group = await MemberGroup.start(1)
  const { member } = group.host(0)
  await group.put(0, 'a')
  await group.advance(100)
  print(/LeaseRenew|SyncWatchers|WatchResponse|IfSync/)
  armFailpoint('beforeMoveVictims', '1*sleep(1)')
  member.renewLease(leaseId(1n), () => undefined)
  const client = new TestClient(member.hub)
  client.create({ key: 'a', from: 2 })
  await group.advance(200)
  const send = 'beforeSendWatchResponse'
  expect([passed.splice(0), member.hub.slowWatcherCount]).toEqual([
    ['beforeCheckpointInLeaseRenew', send],
    1,
  ])
  await wake(group)
  client.askProgress()
  expect(passed).toEqual(['beforeSyncWatchers', send, 'beforeProgressIfSync', send])
})
