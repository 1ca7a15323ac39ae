import type { LargeBytes } from '../../base/bytes/large-bytes.js'
import { bytesFromLatin1, latin1FromBytes } from '../../base/bytes/latin1.js'
import { type ClusterId, type MemberId, memberId, parseHexId } from '../../base/ids.js'
import { runInSlices } from '../../base/scheduling/sliced-work.js'
import { API_VERSION } from '../../base/version.js'
import { Alarms } from '../../core/apply/alarms.js'
import { StateMachine } from '../../core/apply/state-machine.js'
import type { AuthBucket, AuthRows } from '../../core/auth/v3-auth-rows.js'
import { V3AuthState } from '../../core/auth/v3-auth-state.js'
import { parseLeaseRow } from '../../core/lease/lease-row.js'
import { Lessor } from '../../core/lease/lessor.js'
import { minimumLeaseTtl } from '../../core/lease/limits.js'
import {
  detectInvalidDowngrade,
  shortVersion,
  storageVersionOf,
  type Version,
} from '../../core/membership/cluster-version.js'
import { Membership } from '../../core/membership/membership.js'
import {
  putStorageVersion,
  readMembershipRows,
  revealDowngrade,
  STORAGE_VERSION_KEY,
  storageVersionText,
} from '../../core/membership/membership-rows.js'
import { readMembershipTree } from '../../core/membership/membership-tree.js'
import type { MembershipBucket, MembershipRows } from '../../core/membership/sinks.js'
import type { HashSeed } from '../../core/mvcc/key-index/slot-table.js'
import { MvccStore } from '../../core/mvcc/mvcc-store.js'
import type { RecoverResult } from '../../core/v2store/operations.js'
import { V2Store } from '../../core/v2store/store.js'
import type { EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import type { SpaceGate } from '../../ports/space-gate.js'
import { Backend } from '../../store/backend/backend.js'
import { promised, promisedVoid } from '../../store/backend/promised.js'
import { readStored, UnreadableStore } from '../../store/backend/unreadable-store.js'
import { fitsQuota } from '../admission/quota.js'
import type { ReplicatedState } from '../replicated-state.js'
import type { CompositionSettings } from './member-composition.js'

export interface RestoreOptions {
  readonly engine: KeyValueEngine
  readonly clusterId: ClusterId
  /**
   * The v2 store from the snapshot that the WAL continues from; undefined if there is no snapshot.
   */
  readonly v2State: LargeBytes | undefined
  readonly settings: Pick<
    CompositionSettings,
    | 'electionTimeoutMs'
    | 'learnersMax'
    | 'leaseCheckpoints'
    | 'leaseCheckpointsPersist'
    | 'logBytesMax'
    | 'quotaBytes'
    | 'backendBatchChangesMax'
    | 'backendMemory'
  >
  /** Keeps clients from choosing keys that collide in the index. */
  readonly hashSeed: HashSeed
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  readonly onBackendFailure: (failure: Error) => void
  readonly space?: SpaceGate | undefined
}

const readBucket = (
  backend: Backend,
  bucket: 'alarm' | 'auth' | MembershipBucket,
): Promise<readonly EngineEntry[]> =>
  new Promise((resolve, reject) => {
    backend.readBucket(bucket, resolve, reject)
  })

/**
 * Restores the entries of a bucket one by one. A list of all entries would take more memory than
 * the restored state, which may have filled the member. `what` names an entry in an error message.
 */
async function restoreBucket(
  backend: Backend,
  bucket: 'lease' | AuthBucket,
  what: string,
  restore: (entry: EngineEntry) => void,
): Promise<void> {
  let unreadable: UnreadableStore | undefined
  const visit = (entry: EngineEntry): void => {
    try {
      restore(entry)
    } catch (error) {
      unreadable ??= new UnreadableStore(what, error)
    }
  }
  await promisedVoid((done) => backend.scanBucket(bucket, visit, done))
  if (unreadable !== undefined) throw unreadable
}

/** Adapts the backend to the membership code, which uses strings as keys. */
function membershipRowsOf(backend: Backend): MembershipRows {
  return {
    put: (bucket, key, value) => backend.put(bucket, bytesFromLatin1(key), value),
    delete: (bucket, key) => backend.delete(bucket, bytesFromLatin1(key)),
  }
}

async function restoredV2(
  state: LargeBytes | undefined,
  defer: RestoreOptions['defer'],
): Promise<V2Store> {
  const v2 = new V2Store()
  if (state === undefined || state.length === 0) return v2
  const recovered = await promised<RecoverResult>((done) =>
    runInSlices(v2.recoverInSlices(state), defer, done),
  )
  if (recovered.kind === 'unreadable') {
    throw new Error(`the snapshot's v2 store cannot be read: ${recovered.reason}`)
  }
  return v2
}

async function restoredAuth(backend: Backend): Promise<V3AuthState> {
  const rows: AuthRows = {
    putAuth: (bucket, key, value) => backend.put(bucket, key, value),
    deleteAuth: (bucket, key) => backend.delete(bucket, key),
  }
  const stored = { auth: await readBucket(backend, 'auth'), authUsers: [], authRoles: [] }
  const what = 'a user or role'
  const auth = readStored(what, () => new V3AuthState(rows, stored))
  await restoreBucket(backend, 'authUsers', what, (row) => auth.restoreUser(row))
  await restoreBucket(backend, 'authRoles', what, (row) => auth.restoreRole(row))
  return auth
}

/**
 * Sets the storage version from the cluster version. A backend written by 0.2.0 has none, and
 * `etcdutl migrate` may have set a different one.
 */
function syncStorageVersion(backend: Backend, rows: MembershipRows, cluster: Version): void {
  const stored = backend.get('meta', bytesFromLatin1(STORAGE_VERSION_KEY))
  const text = stored === undefined ? undefined : latin1FromBytes(stored)
  if (text !== storageVersionText(cluster)) putStorageVersion(rows, cluster)
}

/** Why this server cannot run in a cluster of that version; undefined if it can. */
export function unsupportedVersion(
  cluster: Version,
): Readonly<{ problem: string; hint: string }> | undefined {
  const problem = detectInvalidDowngrade({ cluster })
  if (problem === undefined) return undefined
  const [ours, theirs] = [API_VERSION, shortVersion(cluster)]
  const hint = `start ${theirs} again, and \`etcdctl downgrade enable ${ours}\` first`
  return { problem: `${problem} (${ours} is lower than ${theirs})`, hint }
}

/**
 * The membership comes from the snapshot's v2 store; a downgrade in progress is only in the
 * backend.
 */
async function restoredMembership(
  { backend, membershipRows }: Pick<ReplicatedState, 'backend' | 'membershipRows'>,
  v2: V2Store,
  options: Pick<RestoreOptions, 'clusterId' | 'settings'>,
): Promise<Membership> {
  const tree = readMembershipTree(v2)
  if (tree.kind === 'unreadable') throw new Error(tree.reason)
  const clusterRows = await readBucket(backend, 'cluster')
  const rows = readMembershipRows({
    rows: (bucket: MembershipBucket) =>
      bucket === 'cluster'
        ? clusterRows.map(({ key, value }) => [latin1FromBytes(key), value] as const)
        : [],
  })
  const version = rows.kind === 'read' ? rows.stored.version : undefined
  if (version !== undefined) {
    const unsupported = unsupportedVersion(version)
    if (unsupported !== undefined) throw new Error(`${unsupported.problem}; ${unsupported.hint}`)
    syncStorageVersion(backend, membershipRows, version)
  }
  const revealed = revealDowngrade(clusterRows, version, membershipRows)
  const idsIn = async (bucket: MembershipBucket): Promise<readonly MemberId[]> =>
    (await readBucket(backend, bucket))
      .map(({ key }) => parseHexId(latin1FromBytes(key)))
      .filter((id) => id !== undefined)
      .map(memberId)
  return new Membership({
    clusterId: options.clusterId,
    stored: tree.stored,
    rowIds: await idsIn('members'),
    removedRowIds: await idsIn('members_removed'),
    downgrade: revealed ?? (rows.kind === 'read' ? rows.downgrade : undefined),
    learnersMax: options.settings.learnersMax,
  })
}

/**
 * etcd 3.4 identifies a token by the index of its entry, later versions by the preceding index.
 * Each accepts only tokens of its own kind.
 */
function isBefore35({ version }: Membership): boolean {
  return version !== undefined && version.major === 3 && version.minor < 5
}

/** Restores the replicated state from the engine's content and the snapshot's v2 store. */
export async function restoreState(
  // Closures below retain `options` as long as the state lives, so the large JSON is split off.
  { v2State, ...options }: RestoreOptions,
): Promise<ReplicatedState> {
  const { settings } = options
  const backendOptions = {
    engine: options.engine,
    defer: options.defer,
    onFailure: options.onBackendFailure,
    space: options.space,
    batchChangesMax: settings.backendBatchChangesMax,
    ...settings.backendMemory,
  }
  const backend = readStored('its last entry', () => new Backend(backendOptions))
  const lessor = new Lessor({
    minimumTtl: minimumLeaseTtl(settings.electionTimeoutMs),
    checkpoints: settings.leaseCheckpoints,
  })
  await restoreBucket(backend, 'lease', 'a lease', ({ value }) =>
    lessor.restore(parseLeaseRow(value)),
  )
  const { hashSeed } = options
  const store = new MvccStore({ rows: backend.rows, attachments: lessor, hashSeed })
  await promisedVoid((done) => backend.restoreRows(store, done))
  readStored('how far compactions got', () => store.finishRestore())
  const alarms = new Alarms({
    putAlarm: (key) => backend.put('alarm', key, new Uint8Array(0)),
    deleteAlarm: (key) => backend.delete('alarm', key),
  })
  const alarmKeys = (await readBucket(backend, 'alarm')).map(({ key }) => key)
  readStored('an alarm', () => alarms.restore(alarmKeys))
  const auth = await restoredAuth(backend)
  const v2 = await restoredV2(v2State, options.defer)
  const membershipRows = membershipRowsOf(backend)
  const membership = await restoredMembership({ backend, membershipRows }, v2, options)
  const machine = new StateMachine({
    store,
    lessor,
    alarms,
    auth,
    membership,
    leaseRows: {
      putLease: (key, value) => backend.put('lease', key, value),
      deleteLease: (key) => backend.delete('lease', key),
    },
    membershipSinks: { tree: v2, rows: membershipRows },
    // From 3.6 on all members of a cluster keep the rest of a lease's time; earlier ones by a flag.
    get persistsCheckpoints() {
      return settings.leaseCheckpointsPersist || storageVersionOf(membership.version) !== undefined
    },
    hasCapacityFor: (bytes) => fitsQuota({ backend, store }, settings, bytes),
    tokenIndex: () => backend.consistentIndex - (isBefore35(membership) ? 0 : 1),
  })
  return { backend, membershipRows, store, lessor, alarms, auth, membership, v2, machine }
}
