/**
 * Runs one task of node-client.mjs, whose settings are the argument, in JSON. It imports nothing
 * else from the benchmarks, because its start is part of the measured time.
 */
import { createRequire } from 'node:module'

const { root, library, url, task, count, sample } = JSON.parse(process.argv[2])
const require = createRequire(`${root}/package.json`)
const PREFIX = 'k/'

/** The same operations with each library. `watch` reports every value since the first revision. */
const LIBRARIES = {
  ours() {
    const client = require('etcd-server/client').connect({ endpoints: [url] })
    return {
      get: async (key) => (await client.get(key)).value,
      put: (key, value) => client.put(key, value),
      list: async () =>
        (await client.list({ prefix: PREFIX })).map(({ key, value }) => [key, value]),
      async watch(onValue) {
        for await (const { value } of client.watch({ prefix: PREFIX }, { fromRevision: 1 }))
          onValue(value)
      },
      lock: async () => (await client.lock('lock')).release(),
    }
  },
  etcd3() {
    const { Etcd3 } = require('etcd3')
    const client = new Etcd3({ hosts: url, grpcOptions: { 'grpc.max_receive_message_length': -1 } })
    return {
      get: (key) => client.get(key).string(),
      put: (key, value) => client.put(key).value(value).exec(),
      list: async () => Object.entries(await client.getAll().prefix(PREFIX).strings()),
      watch(onValue) {
        const watcher = client.watch().prefix(PREFIX).startRevision('1').watcher()
        watcher.on('put', ({ value }) => onValue(value.toString()))
      },
      lock: () => client.lock('lock').do(() => undefined),
    }
  },
}
const connect = LIBRARIES[library]

function check(isRight) {
  if (!isRight) throw new Error(`the task ${task} got a wrong result`)
}

/** Calls `work` with each index below `count`. */
function repeat(work, callers = 1) {
  let next = 0
  const caller = async () => {
    while (next < count) await work(next++)
  }
  return Promise.all(Array.from({ length: callers }, caller))
}

const TASKS = {
  async get(client = connect()) {
    await repeat(async () => check((await client.get(sample.key)) === sample.value))
  },
  async put(client = connect()) {
    await repeat((index) => client.put(`put/${index}`, sample.value), 100)
    check((await client.get(`put/${count - 1}`)) === sample.value)
  },
  async list(client = connect()) {
    const entries = await client.list()
    check(entries.length === count && entries[0][1] === sample.value)
  },
  async watch(client = connect()) {
    let [events, hasSample] = [0, false]
    await new Promise((resolve) =>
      client.watch((value) => {
        hasSample ||= value === sample.value
        if (++events === count) resolve()
      }),
    )
    check(hasSample)
  },
  lock: (client = connect()) => repeat(client.lock),
  async large(client = connect()) {
    const value = ''.padEnd(1_000_000, sample.value)
    await repeat(async () => {
      await client.put('large', value)
      check((await client.get('large')) === value)
    })
  },
  async embed() {
    const anyPort = ['http://127.0.0.1:0']
    const settings = { dataDir: 'embedded', listenClientUrls: anyPort, listenPeerUrls: anyPort }
    const member = await require('etcd-server').Etcd.start(settings)
    await member.client().put(sample.key, sample.value)
    await member.stop()
  },
}

await TASKS[task]()
process.stdout.write('done\n', () => process.exit(0))
