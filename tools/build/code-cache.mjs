/**
 * Generates the V8 code cache of the bundle from a warm-up run: starts members and sends them
 * requests, so that V8 compiles the code of a start and of the first requests. The members use free
 * ports and a temporary directory. An argument names another installation than this one.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'

const root = resolve(process.argv[2] ?? join(import.meta.dirname, '../..'))
const require = createRequire(import.meta.url)
const { keepCompiled, loadBundle } = require(join(root, 'bin', 'load-bundle.js'))

/**
 * V8 compiles a function on its first call, and some functions run only when several requests are
 * in flight.
 */
const CALLS = 20

const parent = join(root, '.tmp')
mkdirSync(parent, { recursive: true })
const folder = mkdtempSync(join(parent, `code-cache-${process.pid}-`))
// Windows cannot remove the files of running members, so there bundle.mjs does it afterwards.
if (process.platform !== 'win32')
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }))

const urls = ['http://127.0.0.1:0']
await loadBundle().exports.main([
  ...['--data-dir', join(folder, 'data'), '--log-outputs', '/dev/null'],
  ...['--listen-client-urls', urls[0], '--advertise-client-urls', urls[0]],
  ...['--listen-peer-urls', urls[0], '--initial-advertise-peer-urls', urls[0]],
  ...['--initial-cluster', `default=${urls[0]}`],
])
const clientUrl = await useCluster()
// The members have set a restrictive umask, but every user must be able to read the cache.
process.umask(0o022)
keepCompiled()
await useEtcdctl(clientUrl)
process.exit(0)

/** etcdctl caches the code of its first run, which should therefore make a request. */
async function useEtcdctl(endpoint) {
  const words = [join(root, 'bin', 'etcdctl'), '--endpoints', endpoint, 'get', 'key']
  const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('ETCDCTL_'))
  const env = Object.fromEntries(variables)
  await once(spawn(process.execPath, words, { env, stdio: 'ignore' }), 'exit')
}

/**
 * Two members, to cover the code of a leader and of a follower. They use the same scripts as the
 * member above. Resolves to a client URL.
 */
async function useCluster() {
  const { Etcd } = require(join(root, 'dist', 'bundle', 'index.cjs'))
  const { connect } = require(join(root, 'dist', 'bundle', 'client.cjs'))
  const start = (name, more) =>
    Etcd.start({
      name,
      dataDir: join(folder, name),
      listenClientUrls: urls,
      listenPeerUrls: urls,
      ...more,
    })
  const first = await start('first', { initialCluster: [`first=${urls[0]}`] })
  const second = await start('second', { join: first.clientUrls })
  for (const { clientUrl } of [first, second]) {
    const client = connect({ endpoints: [clientUrl] })
    await useKeys(client)
    await client.close()
    await (await fetch(`${clientUrl}/health`)).text()
  }
  return first.clientUrl
}

/** The most common requests. */
async function useKeys(client) {
  const lease = await client.lease(60)
  const changes = client.watch({ prefix: 'key' })
  await changes.ready()
  const seen = (async () => {
    let count = 0
    for await (const _ of changes) if (++count === CALLS) return
  })()
  for (let at = 0; at < CALLS; at++) {
    await client.put(`key${at}`, 'value', { lease })
    await client.get(`key${at}`)
  }
  await seen
  await client.list({ prefix: 'key' })
  await client.txn({ do: [{ put: 'key0', value: 'other' }, { get: 'key0' }] })
  await client.delete({ prefix: 'key' })
  await lease.revoke()
}
