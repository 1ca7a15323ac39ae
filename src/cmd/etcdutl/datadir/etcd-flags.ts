/** How to change a member's flags so that etcd starts on its exported data directory. */
import { humanSize } from '../../../base/format/human-size.js'
import { shellWord } from '../../../base/format/shell-word.js'
import { flagTable } from '../../../config/flags/flag-table.js'
import { QUOTA_BYTES_DEFAULT } from '../../../config/server-config.js'
import type { EtcdVersion } from '../backend/etcd-versions.js'

const GIBIBYTE = 1024 ** 3
/** etcd copies each page that it changes, so its file grows even if the data does not. */
const QUOTA_HEADROOM_FACTOR = 1.25

/** An exported data directory, and the version of etcd that will run on it. */
interface ExportTarget {
  readonly version: EtcdVersion
  readonly dataDir: string
  /** Empty if the WAL is inside the data directory. */
  readonly walDir: string
  /** The size of `member/snap/db`, which etcd compares with its quota. */
  readonly databaseBytes: number
}

/** The flags of this server that `version` does not know by their current names. */
export function flagsRejectedBy(version: EtcdVersion): readonly string[] {
  return flagTable
    .filter(({ since, until = version }) => !since || since > version || until < version)
    .map(({ name }) => `--${name}`)
    .sort()
}

/** The flags to set and the flags to remove, as lines for the operator. */
export function etcdFlagAdvice({ version, dataDir, walDir, databaseBytes }: ExportTarget): string {
  const quotaBytes = Math.ceil((databaseBytes * QUOTA_HEADROOM_FACTOR) / GIBIBYTE) * GIBIBYTE
  const rejected = flagsRejectedBy(version)
  const toSet = [`--data-dir=${shellWord(dataDir)}`]
  if (walDir !== '') toSet.push(`--wal-dir=${shellWord(walDir)}`)
  if (quotaBytes > QUOTA_BYTES_DEFAULT) toSet.push(`--quota-backend-bytes=${quotaBytes} (or more)`)
  if (!rejected.includes('--enable-v2')) toSet.push('--enable-v2=true (if clients use the v2 API)')
  const toRemove = [...rejected, ...(version === '3.7' ? ['--experimental-*'] : [])]
  if (walDir === '') toRemove.push('--wal-dir (the WAL is now in the data directory)')
  return [
    `The database has ${humanSize(databaseBytes)}. With a lower quota, etcd raises the NOSPACE alarm.`,
    'With --config-file, etcd ignores flags: change the keys of that file instead.',
    'Set these flags:',
    ...toSet.map((flag) => `  ${flag}`),
    `Remove these flags, which do not work with etcd ${version}:`,
    toRemove.join(' ').replaceAll(/(.{1,96})(?: |$)/g, '  $1\n'),
  ].join('\n')
}
