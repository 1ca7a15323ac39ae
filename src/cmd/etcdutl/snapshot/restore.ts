import { existsSync, readdirSync } from 'node:fs'
import { dirname } from 'node:path'
import type { RestoredMember } from '../../../backup/restore-marker.js'
import type { LargeBytes } from '../../../base/bytes/large-bytes.js'
import {
  type ClusterId,
  idToHex,
  logIndex,
  type MemberId,
  NO_MEMBER,
  term,
} from '../../../base/ids.js'
import { runAtOnce } from '../../../base/scheduling/sliced-work.js'
import { CLUSTER_VERSION_PATH, MEMBERS_PATH, REMOVED_MEMBERS_PATH } from '../../../base/v2/paths.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import { checkInitialCluster, parseUrlsByName } from '../../../config/urls/initial-cluster.js'
import { dnsResolver } from '../../../config/urls/resolve-host.js'
import { parseServerUrls } from '../../../config/urls/server-url.js'
import { bootstrapEntries } from '../../../core/membership/bootstrap.js'
import { encodeMember } from '../../../core/membership/cluster-member.js'
import { Membership } from '../../../core/membership/membership.js'
import { isDowngradeTo34, isHiddenDowngrade } from '../../../core/membership/membership-rows.js'
import { saveNewMember } from '../../../core/membership/membership-tree.js'
import { V2Store } from '../../../core/v2store/store.js'
import { makeDurableDirectory } from '../../../member/compose/durable-directory.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { Log } from '../../../ports/log.js'
import { removeEmptyMemberDirectory } from '../../../server/datadir/data-directory.js'
import { STORE_FORMAT_NAME } from '../../../server/datadir/format-version.js'
import { BUMPED_REVISION_MAX } from '../../../server/datadir/revision-limit.js'
import { removeAbandonedStartLocks } from '../../../server/startup/start-lock.js'
import { V2_BUCKET } from '../../../store/backend/v2-bucket.js'
import { WalMetadata } from '../../../wire/disk-messages.js'
import { ConfState } from '../../../wire/raftpb.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { databasePath, snapPath } from '../backend/open-backend.js'
import {
  type BucketChange,
  changedBuckets,
  counterBytes,
  revisionBytes,
  textRow,
} from '../backend/stored-rows.js'
import { makeDataDirectory, removeIncomplete } from '../datadir/new-directory.js'
import { writeDatabase, writeMemberLog } from '../datadir/write-files.js'
import { automaticRevision } from './automatic-bump.js'
import { type Changes, changesBackTo } from './past-revision.js'
import { clusterIdOfState, compactedRevision, summarizeV3 } from './restored-state.js'
import type { RestoredContent, SourceOptions } from './saved-content.js'
import { openSnapshotFile } from './snapshot-file.js'

export interface RestoreOptions extends SourceOptions {
  readonly name: string
  readonly walDir: string
  readonly peerUrls: string
  readonly initialCluster: string
  readonly token: string
  readonly memoryMapBytes: number
  /** Number of revisions to skip and mark as compacted; 0 for none. See `automaticRevision`. */
  readonly bumpRevision: number | 'automatic'
  /** The earlier restores from the same backup location. */
  readonly earlierRestores?: readonly RestoredMember[]
}

/** The membership of the new cluster, validated as at bootstrap. */
async function membershipOf(options: RestoreOptions, log: Log): Promise<Membership> {
  const own = parseServerUrls(options.peerUrls.split(','))
  if (own.kind === 'refused') throw new CommandFailure(own.reason)
  const members = parseUrlsByName(options.initialCluster)
  if (members.kind === 'refused') throw new CommandFailure(members.reason)
  const checked = await checkInitialCluster(
    {
      name: options.name,
      initialCluster: {
        text: options.initialCluster,
        members: members.value,
        problem: undefined,
      },
      initialClusterState: 'new',
      initialAdvertisePeerUrls: own.value,
    },
    dnsResolver(log),
  )
  if (checked.kind === 'refused') throw new CommandFailure(checked.error)
  const urls = [...checked.members].map(
    ([name, list]) => [name, list.map(({ text }) => text)] as const,
  )
  const initial = Membership.fromInitialCluster({
    urlsByName: new Map(urls),
    token: options.token,
  })
  if (initial.kind === 'refused') throw new CommandFailure(initial.reason)
  return initial.membership
}

/** Whether `member/` has only what a start creates before it decides to bootstrap or join. */
function isLeftByFailedStart(dataDir: string): boolean {
  if (!existsSync(snapPath(dataDir))) return false
  const names = readdirSync(dirname(snapPath(dataDir))).sort()
  return names.join() === `${STORE_FORMAT_NAME},snap` && readdirSync(snapPath(dataDir)).length === 0
}

function assertFree({ dataDir, walDir }: RestoreOptions): void {
  removeIncomplete(dataDir)
  removeAbandonedStartLocks({ disk: nodeDisk, dataDir, walDir })
  let isFree = !existsSync(dataDir)
  try {
    if (isLeftByFailedStart(dataDir)) removeEmptyMemberDirectory(dataDir)
    // A freshly formatted volume contains `lost+found`.
    isFree ||= readdirSync(dataDir).every((name) => name === 'lost+found')
  } catch {
    // A file or an unreadable directory cannot be used either.
  }
  if (!isFree) {
    const shown = JSON.stringify(dataDir)
    throw new CommandFailure(`data-dir ${shown} not empty or could not be read`)
  }
  if (existsSync(walDir)) throw new CommandFailure(`wal-dir ${JSON.stringify(walDir)} exists`)
}

/** The ids that follow from the flags, which all members know before they read the backup. */
const idsOf = (membership: Membership, name: string): Omit<RestoredMember, 'revision'> => ({
  clusterId: idToHex(membership.clusterId),
  memberId: idToHex(membership.memberByName(name)?.id ?? NO_MEMBER),
})

/** The first revision of the new cluster; undefined if it stays `latest`, that of the backend. */
function bumpedRevision(
  latest: number,
  membership: Membership,
  { bumpRevision, earlierRestores: earlier = [], name }: RestoreOptions,
  log: Log,
): number | undefined {
  if (bumpRevision === 0) return undefined
  const cluster = { ...idsOf(membership, name), memberCount: membership.members().length }
  const revision =
    bumpRevision === 'automatic'
      ? automaticRevision({ ...cluster, latest, earlier, nowMs: Date.now() })
      : latest + bumpRevision
  if (revision > BUMPED_REVISION_MAX) {
    throw new CommandFailure(
      `--bump-revision is too large: the revision is ${latest} and can be raised to at most ` +
        `${BUMPED_REVISION_MAX}; choose a value above the number of writes since the snapshot, ` +
        'such as 1000000000',
      EXIT.badArguments,
    )
  }
  log.info('bumping latest revision', {
    'latest-revision': latest,
    'bump-amount': revision - latest,
    'new-latest-revision': revision,
  })
  log.info('marking revision compacted', { revision })
  return revision
}

/** Changes that raise the revision, and mark all earlier ones as compacted. */
function changesUpTo(revision: number): Changes {
  const row = { key: revisionBytes(revision), value: new Uint8Array(0) }
  return {
    key: { puts: [row] },
    meta: { puts: [textRow('scheduledCompactRev', revisionBytes(revision))] },
  }
}

/** Changes that adapt the saved backend to the new cluster. */
function changesFor(
  membership: Membership,
  { past, bump }: { readonly past: Changes; readonly bump: Changes },
): ReadonlyMap<string, BucketChange> {
  const members = membership.members()
  const position = [
    textRow('consistent_index', counterBytes(members.length)),
    textRow('term', counterBytes(1)),
  ]
  const rows = members.map((member) => textRow(idToHex(member.id), encodeMember(member)))
  return new Map<string, BucketChange>([
    // The etcd members of the new cluster would not know of a downgrade to 3.4. A snapshot has its
    // record under the hidden key, and the replay of automatic backups under the usual one.
    [
      'cluster',
      { keeps: (key, value) => !isHiddenDowngrade(key) && !isDowngradeTo34({ key, value }) },
    ],
    ['key', { ...past.key, ...bump.key }],
    ['lease', past.lease ?? {}],
    ['members', { isEmptied: true, puts: rows }],
    ['members_removed', { isEmptied: true }],
    ['meta', { puts: [...(bump.meta?.puts ?? []), ...position] }],
  ])
}

/** The v2 store without the members and version of the old cluster. */
function keysOfV2(state: LargeBytes | undefined): V2Store {
  const tree = new V2Store()
  if (state === undefined) return tree
  const recovered = tree.recover(state)
  if (recovered.kind === 'unreadable') throw new CommandFailure(`v2 keys: ${recovered.reason}`)
  for (const path of [MEMBERS_PATH, REMOVED_MEMBERS_PATH]) {
    tree.delete({ path, nowMs: 0, isDirectory: true, isRecursive: true })
  }
  tree.delete({ path: CLUSTER_VERSION_PATH, nowMs: 0, isDirectory: false, isRecursive: false })
  return tree
}

async function writeLog(
  options: RestoreOptions,
  {
    clusterId,
    membership,
    tree,
  }: Readonly<{ clusterId: ClusterId; membership: Membership; tree: V2Store }>,
  log: Log,
): Promise<void> {
  const members = membership.members()
  const own = membership.memberByName(options.name)?.id ?? NO_MEMBER
  for (const member of members) saveNewMember(tree, member)
  const voters: readonly MemberId[] = members.map(({ id }) => id)
  const [commit, first] = [logIndex(members.length), term(1)]
  const confState = ConfState.create({ voters: [...voters] })
  const data = runAtOnce(tree.freeze().encode())
  await writeMemberLog(
    { snapDir: snapPath(options.dataDir), walDir: options.walDir, log },
    {
      metadata: WalMetadata.encode({ NodeID: own, ClusterID: clusterId }),
      entries: bootstrapEntries(members),
      hardState: { term: first, vote: voters[0] ?? NO_MEMBER, commit },
      snapshot: { data, metadata: { confState, index: commit, term: first } },
    },
  )
}

/** How the new cluster begins. */
interface RestoredStart {
  readonly clusterId: ClusterId
  /** The bumped revision, if there is one. */
  readonly revision: number | undefined
}

/**
 * Members may be restored by different programs. They share etcd's cluster id only if they have the
 * state that etcd's tool makes of the same arguments. The member ids are always etcd's.
 */
async function startOf(
  { store, v2State, toRevision }: RestoredContent,
  { membership, tree }: { readonly membership: Membership; readonly tree: V2Store },
  options: RestoreOptions,
  log: Log,
): Promise<RestoredStart> {
  const { bumpRevision, path } = options
  const planned = membership.clusterId
  const compacted = await compactedRevision(store, path)
  const isAsInEtcd = bumpRevision !== 'automatic' && v2State === undefined && toRevision === 0
  if (isAsInEtcd && bumpRevision === 0) return { clusterId: planned, revision: undefined }
  const v3 = await summarizeV3(store, compacted)
  const revision = bumpedRevision(v3.latest, membership, options, log)
  if (isAsInEtcd) return { clusterId: planned, revision }
  const clusterId = clusterIdOfState(planned, { v3, toRevision, revision, v2: tree })
  if (membership.members().length > 1) {
    log.info('restore the other members with this program, the same backup and the same flags', {
      'cluster-id': idToHex(clusterId),
    })
  }
  return { clusterId, revision }
}

async function writeRestored(
  content: RestoredContent,
  membership: Membership,
  options: RestoreOptions,
  log: Log,
): Promise<RestoredStart> {
  const { store, toRevision } = content
  const v2State = options.v2Data === 'omit' ? undefined : content.v2State
  const tree = keysOfV2(v2State)
  const start = await startOf({ ...content, v2State }, { membership, tree }, options, log)
  const { clusterId, revision } = start
  const past = toRevision > 0 ? await changesBackTo(store, toRevision, log) : {}
  const changes = changesFor(membership, {
    past,
    bump: revision === undefined ? {} : changesUpTo(revision),
  })
  makeDurableDirectory(nodeDisk, snapPath(options.dataDir))
  // The v2 store goes into the snapshot file. A copy in the backend would become outdated.
  const buckets = changedBuckets(store, changes).filter(({ name }) => name !== V2_BUCKET)
  await writeDatabase(databasePath(options.dataDir), buckets)
  await writeLog(options, { clusterId, membership, tree }, log)
  return start
}

/**
 * Creates the data directory of one member of a new cluster. Keys, leases, users, revisions and v2
 * data come from the snapshot, and the members from `--initial-cluster`. Both etcd and this
 * project can start from it. The directory appears atomically, once everything is written. Resolves
 * to the member if its revision was bumped.
 */
export async function restoreSnapshot(
  options: RestoreOptions,
  access: StoreAccess,
  open: (
    options: RestoreOptions,
    access: StoreAccess,
  ) => Promise<RestoredContent> = openSnapshotFile,
): Promise<RestoredMember | undefined> {
  const { log } = access
  const membership = await membershipOf(options, log)
  assertFree(options)
  const fields = {
    path: options.path,
    'wal-dir': options.walDir,
    'data-dir': options.dataDir,
    'snap-dir': snapPath(options.dataDir),
    'initial-memory-map-size': options.memoryMapBytes,
  }
  log.info('restoring snapshot', fields)
  const { clusterId, revision } = await makeDataDirectory(options, async (paths) => {
    const content = await open({ ...options, dataDir: paths.dataDir }, access)
    try {
      return await writeRestored(content, membership, { ...options, ...paths }, log)
    } finally {
      await content.store.close()
    }
  })
  for (const { id, peerUrls } of membership.members())
    log.info('added member', {
      'cluster-id': idToHex(clusterId),
      'local-member-id': '0',
      'added-peer-id': idToHex(id),
      'added-peer-peer-urls': peerUrls,
      'added-peer-is-learner': false,
    })
  log.info('restored snapshot', fields)
  return revision === undefined ? undefined : { ...idsOf(membership, options.name), revision }
}
