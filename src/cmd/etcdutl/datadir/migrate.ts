import { CommandFailure } from '../../../cli/command-failure.js'
import {
  compareVersions,
  shortVersion,
  type Version,
} from '../../../core/membership/cluster-version.js'
import {
  STORAGE_VERSION_KEY,
  storageVersionText,
} from '../../../core/membership/membership-rows.js'
import type { Log } from '../../../ports/log.js'
import { engineKey } from '../../../store/backend/buckets.js'
import { promisedVoid } from '../../../store/backend/promised.js'
import type { StoreAccess } from '../backend/file-lock.js'
import {
  type OpenedDatabase,
  type OpenedEngine,
  openBackendOf,
  snapPath,
  walPath,
} from '../backend/open-backend.js'
import { storageVersionChange, storageVersionIn } from '../backend/storage-version.js'
import { type StoredRows, textRow, valueAt } from '../backend/stored-rows.js'
import { changeBackend, type WritableBackend } from '../backend/writable-backend.js'
import { rewriteDatabase } from './defragment.js'
import { readMemberLog } from './member-files.js'
import {
  FIRST_VERSION,
  forcedMigration,
  type MigrationNote,
  planMigration,
} from './migration-plan.js'

export interface MigrateOptions {
  readonly dataDir: string
  readonly target: Version
  /** Sets the version even if the migration is rejected. */
  readonly isForced: boolean
}

/**
 * Changes the storage version of a stopped member. Nothing else changes, because etcd 3.5, 3.6 and
 * 3.7 have the same buckets.
 */
export async function migrate(options: MigrateOptions, access: StoreAccess): Promise<void> {
  const { dataDir, target } = options
  const { log } = access
  const store = await openBackendOf(dataDir, access)
  const isOwn = 'engine' in store
  let notes: readonly MigrationNote[] | undefined
  try {
    notes = await notesOn(store, options, log)
  } finally {
    await store.close()
  }
  if (notes === undefined) {
    log.info('storage version up-to-date', { 'storage-version': shortVersion(target) })
    return
  }
  if (isOwn) await changeBackend(dataDir, log, (backend) => noteVersion(backend, target))
  else {
    const changes = new Map([['meta', storageVersionChange(target)]])
    await rewriteDatabase(dataDir, changes, access)
  }
  for (const { level, message, fields } of notes) log[level](message, fields)
}

/** The log lines for the migration; undefined if the backend already has this version. */
async function notesOn(
  store: OpenedDatabase | OpenedEngine,
  { dataDir, target, isForced }: MigrateOptions,
  log: Log,
): Promise<readonly MigrationNote[] | undefined> {
  const current = await versionOf(store)
  if (compareVersions(current, target) === 0) return undefined
  const { entries } = readMemberLog({ snapDir: snapPath(dataDir), walDir: walPath(dataDir), log })
  try {
    return planMigration({ current, target, entries })
  } catch (error) {
    if (!isForced || !(error instanceof CommandFailure)) throw error
    return forcedMigration(target, error.message)
  }
}

/** A backend of etcd 3.5 has a term but no version; one of 3.4 has neither. */
async function versionOf(store: StoredRows): Promise<Version> {
  const stored = await storageVersionIn(store)
  if (stored !== undefined) return stored
  if ((await valueAt(store, 'meta', 'term')) !== undefined) return FIRST_VERSION
  throw new CommandFailure('missing term information')
}

async function noteVersion({ engine }: WritableBackend, version: Version): Promise<void> {
  const key = engineKey('meta', textRow(STORAGE_VERSION_KEY, '').key)
  const text = storageVersionText(version)
  const batch = engine.batch()
  if (text === undefined) batch.delete(key)
  else batch.put(key, new TextEncoder().encode(text))
  await promisedVoid((done) => batch.write({ sync: true }, done))
}
