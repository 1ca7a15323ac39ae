// Checks embedded members on Windows or macOS, where each WAL write needs a flush of its own.
const assert = require('node:assert/strict')
const fs = require('node:fs')
const { tmpdir } = require('node:os')
const { join } = require('node:path')

/** The text that was written to each descriptor, and all text whose flush has completed. */
const written = new Map()
let flushed = ''
const { write, fdatasync } = fs
fs.write = (descriptor, bytes, ...rest) => {
  const done = rest.pop()
  write(descriptor, bytes, ...rest, (...result) => {
    written.set(descriptor, (written.get(descriptor) ?? '') + Buffer.from(bytes).toString('latin1'))
    done(...result)
  })
}
fs.fdatasync = (descriptor, done) => {
  const text = written.get(descriptor) ?? ''
  written.delete(descriptor)
  fdatasync(descriptor, (error) => {
    if (error === null) flushed += text
    done(error)
  })
}
const { Etcd, TestCluster } = require('../../../..')

async function checkMember() {
  const urls = ['http://127.0.0.1:0']
  const dataDir = fs.mkdtempSync(join(tmpdir(), 'etcd-'))
  const settings = { dataDir, listenClientUrls: urls, listenPeerUrls: urls }
  const first = await Etcd.start(settings)
  const client = first.client()
  for (let at = 0; at < 20; at++) {
    await client.put('key', `<${at}>`)
    assert.ok(flushed.includes(`<${at}>`), 'a write was acknowledged before its flush')
  }
  await assert.rejects(Etcd.start(settings), /locked|in use/)
  await first.stop()
  const second = await Etcd.start(settings)
  assert.equal((await second.client().get('key')).value, '<19>')
  await second.stop()
  fs.rmSync(dataDir, { recursive: true })
}

async function checkCluster() {
  const cluster = await TestCluster.start({ size: 3 })
  await cluster.client({ timeoutMs: 60_000 }).put('key', 'value')
  await cluster.stopMember(0)
  await cluster.startMember(0)
  const restarted = cluster.client({ endpoints: cluster.endpoints.slice(0, 1), timeoutMs: 60_000 })
  assert.equal((await restarted.get('key')).value, 'value')
  await cluster.stop()
}

checkMember()
  .then(checkCluster)
  .then(() => process.stdout.write('passed\n'))
