// Goal: standard tools turn an encrypted backup into a snapshot that etcd starts from, without this
// project. Method: a key from age-keygen, then age, gunzip, and etcd's own etcdutl and server.
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { groupBackupFiles } from '../../../../src/backup/file-names.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { freePlace, loneMembers, serves } from '../support/lone-members.js'
import { describeWith, placeOf } from '../support/requirements.js'
import { until } from '../support/until.js'

describeWith(
  ['daemon', 'age', 'etcd-3.7', 'etcdctl-3.7', 'etcdutl-3.7'],
  'an encrypted backup',
  () => {
    const { directory, start } = loneMembers('encrypted-backup')
    const run = (program: string, ...args: readonly string[]): string =>
      execFileSync(program, args, { cwd: directory, encoding: 'utf8', stdio: 'pipe' }).trim()

    test('is unpacked by age and gunzip, and etcd starts from it', async () => {
      run('age-keygen', '-o', 'key')
      const place = await freePlace()
      const ctl = (...args: readonly string[]): Promise<string> =>
        mustEtcdctl({ program: placeOf('etcdctl-3.7'), endpoints: [place.clientUrl], args })
      const ours = await start('ours', 'ours', place)
      await ctl('put', 'secret', 'value')
      await ours.stop()
      const backups = join(directory, 'backups')
      ours.start([
        `--initial-cluster=n=${place.peerUrl}`,
        ...[`--backup-dir=${backups}`, '--backup-interval=1s', '--backup-compression=gzip'],
        `--backup-encryption-recipients=${run('age-keygen', '-y', 'key')}`,
      ])
      await serves(place)
      const snapshots = () =>
        groupBackupFiles(existsSync(backups) ? readdirSync(backups) : []).stores
      await until('there is a backup', async () => snapshots().length > 0)
      await ours.stop()

      run(
        'age',
        '--decrypt',
        '-i',
        'key',
        '-o',
        'backup.db.gz',
        join(backups, snapshots()[0]?.name ?? ''),
      )
      run('gunzip', 'backup.db.gz')
      run(
        placeOf('etcdutl-3.7'),
        ...['snapshot', 'restore', 'backup.db', '--name=n', '--data-dir=theirs/data'],
        ...[
          `--initial-cluster=n=${place.peerUrl}`,
          `--initial-advertise-peer-urls=${place.peerUrl}`,
        ],
      )
      await start('etcd-3.7', 'theirs', place)
      expect(await ctl('get', 'secret')).toBe('secret\nvalue')
    })
  },
)
