import { isError } from '../../../base/any-realm.js'
import { visibleText } from '../../../base/format/visible-text.js'
import { writeError } from '../../../cli/standard-output.js'
import { Journal } from './journal.js'
import { flattened, Migration, type MigrationParts, type Pass } from './migration.js'
import { type MigrateOptions, parseMigrateOptions, UsageExit } from './options.js'
import { usersScript } from './users-script.js'
import { V2Source } from './v2-source.js'
import { V3Target } from './v3-target.js'

const FAILED_EXIT_CODE = 1

const print = (text: string): void => {
  process.stdout.write(`${text}\n`)
}

/** `etcd migrate-v2`: copies a tree of the v2 API into keys of the v3 API. */
export async function migrateV2(argv: readonly string[]): Promise<void> {
  try {
    const options = parseMigrateOptions(argv)
    await migrate(options)
    process.exitCode = 0
  } catch (thrown) {
    const isUsage = thrown instanceof UsageExit
    const text = isError(thrown) ? thrown.message : String(thrown)
    if (isUsage && thrown.exitCode === 0) process.stdout.write(`${text}\n`)
    else writeError(isUsage ? `${text}\n` : `migrate-v2: ${text}\n`)
    process.exitCode = isUsage ? thrown.exitCode : FAILED_EXIT_CODE
  }
}

async function migrate(options: MigrateOptions): Promise<void> {
  const source = new V2Source(options.from, options.prefix, options.fromCredentials)
  if (options.printsUsers) {
    const cut = options.strip && options.prefix !== '/' ? options.prefix : ''
    for (const line of usersScript(await source.readUsers(), cut)) print(line)
    return
  }
  const target = new V3Target(options.to, options.toCredentials)
  try {
    const snapshot = await source.read()
    const destination = destinationOf(options, snapshot.root.dir === true)
    const found = flattened({ options }, snapshot)
    const { clusterId, keys } = await target.open(destination)
    if (options.isDryRun) {
      dryRun(destination, found, keys)
      reportHiddenKeys(snapshot)
      return
    }
    const journal = new Journal(options.statePath, {
      fromCluster: snapshot.clusterId,
      toCluster: clusterId,
      prefix: options.prefix,
      strip: options.strip,
    })
    if (keys > 0 && journal.copied.size === 0 && !options.overwrites) {
      throw new Error(
        `the target has ${keys} keys below ${destination} already; give the --state file of the ` +
          'migration that wrote them, or --overwrite',
      )
    }
    try {
      await copy({ options, source, target, journal, progress: process.stderr })
    } finally {
      journal.close()
    }
  } finally {
    await target.close()
  }
}

/** The common prefix of all v3 keys that the migration writes. */
function destinationOf({ prefix, strip }: MigrateOptions, isDirectory: boolean): string {
  if (strip || prefix === '/') return '/'
  return isDirectory ? `${prefix}/` : prefix
}

function printAltered(keys: readonly string[]): void {
  for (const key of keys) {
    const shown = visibleText(key)
    print(`altered ${shown}: U+FFFD for bytes that are not UTF-8, which the v2 API does not show`)
  }
}

function reportHiddenKeys({ hasHiddenKeys }: Pick<Pass, 'hasHiddenKeys'>): void {
  if (hasHiddenKeys) return
  writeError(
    'migrate-v2: hidden keys, whose name or directory starts with "_", are NOT copied, because ' +
      'the source does not list them. Only etcd-server 2.0.0 and later does, and with ' +
      'authentication only for the root role. Copy each hidden key or directory with its own ' +
      '--prefix\n',
  )
}

function dryRun(
  destination: string,
  { items, emptyDirectories, altered }: ReturnType<typeof flattened>,
  keysInTarget: number,
): void {
  let bytes = 0
  const seconds = new Set<number>()
  for (const { key, value, deadlineMs } of items.values()) {
    const size = Buffer.byteLength(value)
    bytes += Buffer.byteLength(key) + size
    const ttl = deadlineMs === undefined ? 0 : Math.round((deadlineMs - Date.now()) / 1000)
    if (deadlineMs !== undefined) seconds.add(Math.ceil(deadlineMs / 1000))
    const expiry = deadlineMs === undefined ? '' : `, ${ttl} s to live`
    print(`put ${visibleText(key)} (${size} bytes${expiry})`)
  }
  for (const directory of emptyDirectories)
    print(`skip ${visibleText(directory)} (empty directory)`)
  printAltered(altered)
  print(
    `dry run: ${items.size} keys, ${bytes} bytes, ${seconds.size} leases; ` +
      `${emptyDirectories.length} empty directories are left out; ` +
      `the target has ${keysInTarget} keys below ${destination}`,
  )
}

async function copy(parts: MigrationParts): Promise<void> {
  const migration = new Migration(parts)
  const sum = await migration.run()
  print(
    `copied ${sum.written} keys and deleted ${sum.deleted}; the source has ${sum.keys} keys at ` +
      `index ${sum.index}, and ${sum.emptyDirectories} empty directories that were left out`,
  )
  printAltered(sum.altered)
  reportHiddenKeys(sum)
  if (parts.options.follows) await follow(migration, sum)
  else if (!sum.isCaughtUp) {
    throw new Error('the source changes faster than it is copied; continue with --follow')
  }
}

/** Runs until SIGINT or SIGTERM. The current pass is completed first. */
async function follow(migration: Migration, from: Pass): Promise<void> {
  const ending = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => ending.abort())
  print(`following from index ${from.index}`)
  await migration.follow(from, ending.signal, ({ written, deleted, index }) =>
    print(`copied ${written} keys and deleted ${deleted}, index ${index}`),
  )
}
