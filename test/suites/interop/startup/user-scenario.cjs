/** What a user's test does with the installed package. package.test.ts runs it in each test runner. */
const assert = require('node:assert')
const { runInNewContext } = require('node:vm')

async function useClient(client) {
  const arrays = [Buffer.from('b'), Uint8Array.of(99), runInNewContext('Uint8Array.of(100)')]
  for (const bytes of arrays) {
    await client.put(bytes, bytes)
    assert.strictEqual((await client.get(bytes)).value, String.fromCharCode(bytes[0]))
    await client.delete(bytes)
    assert.strictEqual(await client.get(bytes), undefined)
  }
  const fromRevision = await client.put('large', 'v'.repeat(300_000))
  for await (const event of client.watch('large', { fromRevision })) {
    assert.strictEqual(event.value.length, 300_000)
    break
  }
  await (await client.lock('lock')).release()
}

module.exports = async ({ Etcd, TestCluster, connect }, dataDir) => {
  const urls = ['http://127.0.0.1:0']
  const settings = { dataDir, listenClientUrls: urls, listenPeerUrls: urls }
  const first = await Etcd.start(settings)
  await useClient(first.client())
  const onTakenPort = { dataDir: `${dataDir}-2`, listenClientUrls: [first.clientUrl] }
  await assert.rejects(Etcd.start({ ...settings, ...onTakenPort }), /address already in use/)
  await first.stop()

  const second = await Etcd.start(settings)
  assert.strictEqual((await second.client().get('large')).value.length, 300_000)
  const range = { method: 'POST', body: JSON.stringify({ key: btoa('large') }) }
  const response = await fetch(`${second.clientUrl}/v3/kv/range`, range)
  assert.strictEqual((await response.json()).count, '1')
  await second.stop()

  const cluster = await TestCluster.start({ size: 3 })
  const client = connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 })
  await useClient(client)
  await client.close()
  await cluster.stop()
}
