/** The operations on a whole backend: a new member, a snapshot, etcdutl, and each kind of start. */
import { call, expectEqual, expectKeys, firstBelow, readValue, retry } from '../checks.mjs'
import { kill, urlOf } from '../trial.mjs'

/** With these flags and some more entries, a new member needs a snapshot. */
const SHORT_LOG_FLAGS = ['--snapshot-count=50', '--snapshot-catchup-entries=10']
const ENTRIES = 200

async function addMemberRow(trial, first, expectData) {
  const title = 'add a member'
  if (!trial.isSelected(title)) return
  let id
  async function join(peerUrl) {
    const response = await retry(() => call(first, 'cluster/member/add', { peerURLs: [peerUrl] }))
    id = response.member.ID
    return `${first.name}=${first.peerUrl}`
  }
  const added = await trial.step(title, async () => {
    const member = await trial.startMember({ join })
    await retry(() => expectData(member))
    return member
  })
  await retry(() => call(first, 'cluster/member/remove', { ID: id }))
  await kill(added.child)
}

/** Uses its own member, so that the other rows do not depend on the number of passes. */
async function fillRow(trial, data) {
  if (!trial.isSelected('fill')) return
  const member = await trial.startMember({ flags: SHORT_LOG_FLAGS })
  await trial.loadRepeatedly('store', member, { ...data, clear: 'clear' })
  await trial.stopAll()
}

/** `data` has the number of keys at size 1, and the mean size of their values. */
export async function storeRows(trial, data) {
  const keys = trial.scaled(data.keys)
  await fillRow(trial, data)
  const first = await trial.startMember({ flags: SHORT_LOG_FLAGS })
  await trial.load('fill', first, data)
  await trial.load('puts', first, { keys: ENTRIES, bytes: 1, size: 1 })
  const { key, value } = await firstBelow(first, 'k/')
  async function expectData(member) {
    await expectKeys(member, 'k/', keys)
    expectEqual(`value of ${key}`, await readValue(member, key), value)
  }
  async function startOn(directory) {
    const member = await trial.startMember({ data: directory, keepData: true })
    await expectData(member)
    return member
  }
  async function startRow(title, directory) {
    if (trial.isSelected(title))
      await kill((await trial.step(title, () => startOn(directory))).child)
  }
  const etcdutl = (...args) => trial.execute(trial.program('etcdutl'), args)
  const inspect = async (...args) => JSON.parse(await etcdutl(...args, '-w', 'json'))
  const [snapshot, restored, exported] = ['saved.db', 'restored', 'exported'].map((name) =>
    trial.path(name),
  )

  await addMemberRow(trial, first, expectData)
  await trial.step('etcdctl snapshot save', () =>
    trial.execute(trial.program('etcdctl'), [
      '--endpoints',
      urlOf(first),
      'snapshot',
      'save',
      snapshot,
    ]),
  )
  const { hash } = await call(first, 'maintenance/hashkv', {})
  await kill(first.child, 'SIGTERM')
  await startRow('start', first.directory)

  await trial.row('etcdutl snapshot status', async () =>
    expectEqual('keys', (await inspect('snapshot', 'status', snapshot)).totalKey, keys + ENTRIES),
  )
  await trial.step('etcdutl snapshot restore', () =>
    etcdutl('snapshot', 'restore', snapshot, `--data-dir=${restored}`),
  )
  // This row follows the restore, because etcd's hashkv changes the file.
  await trial.row('etcdutl hashkv', async () =>
    expectEqual('hash', (await inspect('hashkv', snapshot)).hash, hash),
  )
  await startRow('first start after the restore', restored)
  await trial.row('etcdutl defrag', () => etcdutl('defrag', `--data-dir=${first.directory}`))

  const title = "first start on etcd's directory"
  if (!trial.isSelected(title)) return
  const { isEtcd } = trial
  if (!isEtcd) await etcdutl('export', first.directory, `--to=${exported}`)
  await startRow(title, isEtcd ? first.directory : exported)
}
