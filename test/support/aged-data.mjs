/** Creates the data of a cluster that has run for a long time. Needs `npm run build`. */
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

const load = (path) => import(pathToFileURL(join(import.meta.dirname, '../../dist', path)).href)
const { openDatabase } = await load('cmd/etcdutl/backend/open-backend.js')
const rows = await load('cmd/etcdutl/backend/stored-rows.js')
const { readMemberLog } = await load('cmd/etcdutl/datadir/member-files.js')
const { writeDatabase, writeDataDirectory } = await load('cmd/etcdutl/datadir/write-files.js')
const { runUtl } = await load('cmd/etcdutl/etcdutl-main.js')
const { KeyValue } = await load('wire/mvccpb.js')

const ignore = () => undefined
const log = { isDebugEnabled: false, debug: ignore, info: ignore, warn: ignore, error: ignore }

/** Saves a backend whose only key, `aged`, was last changed at `revision`. */
function saveBackend(path, revision) {
  const value = KeyValue.encode({
    key: Buffer.from('aged'),
    value: Buffer.from('old'),
    createRevision: 2,
    modRevision: revision,
    version: revision - 1,
  })
  const rowsOf = (name) => (name === 'key' ? [{ key: rows.revisionBytes(revision), value }] : [])
  const names = ['cluster', 'key', 'members', 'members_removed', 'meta']
  const buckets = names.map((name) => ({ name, rows: () => rowsOf(name) }))
  return writeDatabase(path, buckets)
}

async function restore(path, dataDir, { name, peerUrl, cluster }) {
  const words = [
    ...['snapshot', 'restore', path, '--skip-hash-check', '--data-dir', dataDir, '--name', name],
    ...[
      '--initial-advertise-peer-urls',
      peerUrl,
      '--initial-cluster',
      cluster,
      '--bump-revision=0',
    ],
  ]
  const errors = []
  const code = await runUtl(words, { out: ignore, err: (text) => errors.push(text) })
  if (code !== 0) throw new Error(errors.join(''))
}

/** Copies a restored directory, whose Raft log starts over, and moves its position to `index`. */
async function copyAtIndex(from, dataDir, index) {
  const [snapDir, walDir] = [join(from, 'member/snap'), join(from, 'member/wal')]
  const { metadata, hardState, snapshot } = readMemberLog({ snapDir, walDir, log })
  const backend = await openDatabase(join(snapDir, 'db'))
  const puts = [rows.textRow('consistent_index', rows.counterBytes(index))]
  const buckets = rows.changedBuckets(backend, new Map([['meta', { puts }]]))
  const content = {
    metadata,
    entries: [],
    hardState: { ...hardState, commit: index },
    snapshot: { ...snapshot, metadata: { ...snapshot.metadata, index } },
  }
  const target = { dataDir, walDir: join(dataDir, 'member/wal'), log }
  await writeDataDirectory(target, buckets, () => content).finally(() => backend.close())
}

/** Creates one member's data directory. Give all members the same revision and Raft index. */
export async function createAgedDirectory(member, { revision, index }) {
  const scratch = mkdtempSync(`${member.directory}-aging-`)
  const [saved, restored] = [join(scratch, 'saved.db'), join(scratch, 'restored')]
  try {
    await saveBackend(saved, revision)
    await restore(saved, restored, member)
    await copyAtIndex(restored, member.directory, index)
  } finally {
    rmSync(scratch, { recursive: true })
  }
}
