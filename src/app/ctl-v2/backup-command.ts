import { failureText } from '../../base/failure-text.js'
import { switchFlag, textFlag } from '../command-line/flag.js'
import { V2_EXIT, type V2Command, V2Exit, type V2Session } from './command.js'

const V2_ONLY =
  'the backup has the keys of the v2 API only; those of the v3 API are kept with --with-v3, for ' +
  'which the member must not run'

/** The same backup as that of `etcdutl`. */
async function backup({ values, console }: V2Session): Promise<void> {
  const { backUp } = await import('../utl/backup.js')
  const { walPath } = await import('../utl/open-store.js')
  const { consoleLog } = await import('../utl/console-log.js')
  const [dataDir, backupDir] = [values.text('data-dir'), values.text('backup-dir')]
  const log = consoleLog((line) => console.err(line))
  try {
    await backUp(
      {
        dataDir,
        backupDir,
        walDir: values.text('wal-dir') || walPath(dataDir),
        backupWalDir: values.text('backup-wal-dir') || walPath(backupDir),
        withV3: values.isOn('with-v3'),
      },
      { log },
    )
    if (!values.isGiven('with-v3')) log.warn(V2_ONLY, { 'backup-dir': backupDir })
  } catch (error) {
    throw new V2Exit(V2_EXIT.badArguments, `${failureText(error)}\n`)
  }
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
