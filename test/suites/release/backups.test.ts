// Goal: the automatic backups of the last release can be restored. Method: its member writes one key
// before its only snapshot and one after it, so the restore needs both the snapshot and the WAL archive.
import { existsSync, readdirSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { expect, test } from 'vitest'
import { groupBackupFiles } from '../../../src/backup/file-names.js'
import { LAST_RELEASE } from '../../../tools/check/releases.mjs'
import { sampled } from '../../support/sampled.js'
import { mustEtcdctl } from '../interop/support/etcdctl.js'
import { freePlace, loneMembers, serves } from '../interop/support/lone-members.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import { etcdutl } from './support/versions.js'

const released = `released-${LAST_RELEASE.version}` as const

describeWith(['daemon', 'etcdctl', `etcd-${released}`], `the backups of ${released}`, () => {
  const { directory, start } = loneMembers('released-backups')

  const kinds = sampled(['plain', 'encrypted'])
  test.each(kinds)('are restored with their WAL archive: %s', async (kind) => {
    const place = await freePlace()
    const ctl = (...args: string[]) => mustEtcdctl({ endpoints: [place.clientUrl], args })
    const backups = join(directory, `${kind}-backups`)
    const files = () => groupBackupFiles(existsSync(backups) ? readdirSync(backups) : [])
    const identity = await generateX25519Identity()
    const identityFile = join(directory, `${kind}.key`)
    await writeFile(identityFile, identity)
    const encoding = [
      '--backup-compression=gzip',
      `--backup-encryption-recipients=${await identityToRecipient(identity)}`,
    ]

    const member = await start(released, kind, place)
    await ctl('put', 'a', 'in the snapshot')
    await member.stop()
    member.start([
      `--backup-dir=${backups}`,
      '--backup-log-interval=1s',
      ...(kind === 'plain' ? [] : encoding),
    ])
    await serves(place)
    // The first snapshot is due a minute after the start.
    await until('there is a snapshot', () => files().stores.length > 0, 120_000)
    await ctl('put', 'b', 'in the WAL archive')
    const [{ Status }] = JSON.parse(await ctl('endpoint', 'status', '-w', 'json'))
    await until(
      'the put is archived',
      () => files().logs.some(({ last }) => last >= Status.raftIndex),
      60_000,
    )
    await member.kill()
    expect(files().stores).toHaveLength(1)

    await etcdutl(
      'ours',
      ...['snapshot', 'restore', backups, `--identity-file=${identityFile}`, '--name=n'],
      `--data-dir=${join(directory, `${kind}-restored/data`)}`,
      `--initial-cluster=n=${place.peerUrl}`,
      `--initial-advertise-peer-urls=${place.peerUrl}`,
    )
    await start('ours', `${kind}-restored`, place)
    expect(await ctl('get', 'a', 'c')).toBe('a\nin the snapshot\nb\nin the WAL archive')
  })
})
