// Goal: a member that is killed while it archives its WAL loses no history. Method: continuous
// writes with repeated kill -9 and restarts; then restores at many revisions are compared with the
// member's own history.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { groupBackupFiles } from '../../../../src/backup/file-names.js'
import {
  openDatabase,
  openLevelDbBackend,
} from '../../../../src/cmd/etcdutl/backend/open-backend.js'
import { counterOf, type StoredRows } from '../../../../src/cmd/etcdutl/backend/stored-rows.js'
import { runUtl } from '../../../../src/cmd/etcdutl/etcdutl-main.js'
import { MemoryLog } from '../../../api/v2/memory-log.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const ROUNDS = 2
const WRITES = 200

async function historyOf(store: StoredRows, revisionMax: number): Promise<readonly string[]> {
  const rows: string[] = []
  for await (const { key, value } of store.rows('key')) {
    if (counterOf(key) > revisionMax) break
    rows.push(`${Buffer.from(key).toString('hex')} ${Buffer.from(value).toString('hex')}`)
  }
  await store.close()
  return rows
}

describeWith(['daemon'], 'a member that archives its log', () => {
  let cluster: Cluster | undefined
  afterEach(async () => {
    await cluster?.destroy()
    cluster = undefined
  })
  logsOnFailure(() => cluster)

  test('can be restored to past revisions after repeated kill -9', async () => {
    const saved = '../saved'
    const flags = ['--snapshot-count=50', '--backup-log-interval=300ms', `--backup-dir=${saved}`]
    const of = await Cluster.start({
      name: 'archived',
      kinds: ['ours'],
      flags: [...flags, '--backup-interval=5s'],
    })
    cluster = of
    const [member] = of.members
    if (member === undefined) throw new Error('no member')
    const backups = join(member.options.directory, saved)
    const stores = () => groupBackupFiles(readdirSync(backups)).stores.length
    await until('there is a backup', async () => stores() > 0)
    let revision = 0
    const put = async (at: number): Promise<void> => {
      const value = Buffer.from(`${at}`).toString('base64')
      const body = JSON.stringify({ key: 'aw==', value })
      const url = `${member.clientUrl}/v3/kv/put`
      const answer = (await (await fetch(url, { method: 'POST', body })).json()) as {
        readonly header: { readonly revision: string }
      }
      revision = Number(answer.header.revision)
    }
    for (let round = 0; round < ROUNDS; round += 1) {
      for (let at = 0; at < WRITES; at += 1) await put(at)
      await member.kill()
      member.start()
      await of.healthy()
    }
    await member.stop()
    const names = readdirSync(backups)
    expect(names.filter((name) => name.endsWith('.part'))).toEqual([])
    // No crash has split the WAL archive into two chains.
    expect(new Set(groupBackupFiles(names).logs.map(({ chain }) => chain)).size).toBe(1)
    for (const at of [2, 3, 7, 11].map((part) => Math.floor((revision * part) / 11))) {
      const dataDir = join(of.directory, `at-${at}`)
      const words = [
        'snapshot',
        'restore',
        backups,
        '--data-dir',
        dataDir,
        '--bump-revision=0',
        '--to-revision',
        `${at}`,
      ]
      let said = ''
      const err = (text: string): void => {
        said += text
      }
      const code = await runUtl(words, { out: () => undefined, err })
      expect(code, said).toBe(0)
      const restored = await openDatabase(join(dataDir, 'member/snap/db'))
      const own = await openLevelDbBackend(member.dataDir, new MemoryLog())
      expect(await historyOf(restored, revision)).toEqual(await historyOf(own, at))
    }
  })
})
