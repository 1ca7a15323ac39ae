import { existsSync, readdirSync } from 'node:fs'
import { dirname } from 'node:path'
import type { RestoredMember } from '../../../backup/restore-marker.js'
import type { LargeBytes } from '../../../base/bytes/large-bytes.js'
import { idToHex, logIndex, type MemberId, NO_MEMBER, term } from '../../../base/ids.js'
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
import {
  assertRevisionFits,
  BUMPED_REVISION_MAX,
  markedRevision,
} from '../../../server/datadir/revision-limit.js'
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
  counterOf,
  revisionBytes,
  type StoredRows,
  scanRows,
  textRow,
} from '../backend/stored-rows.js'
import { makeDataDirectory, removeIncomplete } from '../datadir/new-directory.js'
import { writeDatabase, writeMemberLog } from '../datadir/write-files.js'
import { automaticRevision } from './automatic-bump.js'
import { type Changes, changesBackTo } from './past-revision.js'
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

/**
 * The revision up to which the backend is compacted. Throws if it exceeds the supported maximum.
 */
async function compactedRevision(store: StoredRows, path: string): Promise<number> {
  let compacted = 0
  if (!store.buckets.includes('meta')) return compacted
  for await (const row of store.rows('meta')) {
    const marked = markedRevision(row)
    assertRevisionFits(marked, { source: path })
    compacted = Math.max(compacted, Number(marked))
  }
  return compacted
}

const idsOf = (membership: Membership, name: string): Omit<RestoredMember, 'revision'> => ({
  clusterId: idToHex(membership.clusterId),
  memberId: idToHex(membership.memberByName(name)?.id ?? NO_MEMBER),
})

/** The first revision of the new cluster; undefined if it stays that of the backend. */
async function bumpedRevision(
  store: StoredRows,
  membership: Membership,
  { bumpRevision, earlierRestores: earlier = [], name, path }: RestoreOptions,
  log: Log,
): Promise<number | undefined> {
  const compacted = await compactedRevision(store, path)
  if (bumpRevision === 0) return undefined
  // A compaction may have removed the newest rows, if they were deletions.
  let latest = compacted
  await scanRows(store, 'key', ({ key }) => {
    latest = Math.max(latest, counterOf(key))
  })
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
  { membership, tree }: { readonly membership: Membership; readonly tree: V2Store },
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
      metadata: WalMetadata.encode({ NodeID: own, ClusterID: membership.clusterId }),
      entries: bootstrapEntries(members),
      hardState: { term: first, vote: voters[0] ?? NO_MEMBER, commit },
      snapshot: { data, metadata: { confState, index: commit, term: first } },
    },
  )
}

/** Resolves to the bumped revision, if there is one. */
async function writeRestored(
  { store, v2State, toRevision }: RestoredContent,
  membership: Membership,
  options: RestoreOptions,
  log: Log,
): Promise<number | undefined> {
  const tree = keysOfV2(v2State)
  const revision = await bumpedRevision(store, membership, options, log)
  const past = toRevision > 0 ? await changesBackTo(store, toRevision, log) : {}
  const changes = changesFor(membership, {
    past,
    bump: revision === undefined ? {} : changesUpTo(revision),
  })
  makeDurableDirectory(nodeDisk, snapPath(options.dataDir))
  // The v2 store goes into the snapshot file. A copy in the backend would become outdated.
  const buckets = changedBuckets(store, changes).filter(({ name }) => name !== V2_BUCKET)
  await writeDatabase(databasePath(options.dataDir), buckets)
  await writeLog(options, { membership, tree }, log)
  return revision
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
  const revision = await makeDataDirectory(options, async (paths) => {
    const content = await open({ ...options, dataDir: paths.dataDir }, access)
    try {
      return await writeRestored(content, membership, { ...options, ...paths }, log)
    } finally {
      await content.store.close()
    }
  })
  for (const { id, peerUrls } of membership.members())
    log.info('added member', {
      'cluster-id': idToHex(membership.clusterId),
      'local-member-id': '0',
      'added-peer-id': idToHex(id),
      'added-peer-peer-urls': peerUrls,
      'added-peer-is-learner': false,
    })
  log.info('restored snapshot', fields)
  return revision === undefined ? undefined : { ...idsOf(membership, options.name), revision }
}
