import { switchFlag, textFlag } from '../../../cli/flag.js'
import { orFail, type V2Command, type V2Session } from './command.js'

const V2_ONLY =
  'the backup contains only v2 keys; to include v3 keys, stop the member and use --with-v3'

/** Shares its implementation with `etcdutl backup`. */
async function backup({ values, console }: V2Session): Promise<void> {
  const { backUp, backupOptionsOf } = await import('../../etcdutl/datadir/backup.js')
  const { consoleLog } = await import('../../etcdutl/context/console-log.js')
  const options = backupOptionsOf(values)
  const log = consoleLog((line) => console.err(line))
  await orFail(() => backUp(options, { log }))
  if (!values.isGiven('with-v3')) log.warn(V2_ONLY, { 'backup-dir': options.backupDir })
}

export const backupCommand: V2Command = {
  use: 'backup',
  short: 'backup an etcd directory',
  flags: [
    textFlag('data-dir', 'Path to the etcd data dir'),
    textFlag('wal-dir', 'Path to the etcd wal dir'),
    textFlag('backup-dir', 'Path to the backup dir'),
    textFlag('backup-wal-dir', 'Path to the backup wal dir'),
    switchFlag('with-v3', 'Backup v3 backend data'),
  ],
  run: backup,
}
