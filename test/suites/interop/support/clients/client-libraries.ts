/** The same calls through several client libraries, each with its default retries. */
import { spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { createInterface } from 'node:readline'
import { Etcd3 } from 'etcd3'
import { onTestFinished } from 'vitest'
import { connect } from '../../../../../src/client/index.js'

export const CALLS = ['put', 'get', 'readTxn', 'lock', 'campaign'] as const

export interface Library
  extends Partial<Record<(typeof CALLS)[number], (key: string) => Promise<unknown>>> {
  /** Resolves once the watch is established, to a function that waits for its first event. */
  watch(key: string): Promise<() => Promise<unknown>>
}

/** Creates a client that lasts until the end of the test. The password is that of `root`. */
export type OpenLibrary = (endpoints: readonly string[], password?: string) => Library

export const goLibrary =
  (version: string): OpenLibrary =>
  (endpoints, password) => {
    const args = [endpoints.join(','), ...(password === undefined ? [] : [password])]
    const child = spawn(`clientv3-calls-${version}`, args, { stdio: ['pipe', 'pipe', 'ignore'] })
    onTestFinished(() => void child.kill())
    const results = new EventEmitter().setMaxListeners(0)
    createInterface(child.stdout).on('line', (line) => {
      const [id = '', ...words] = line.split(' ')
      results.emit(id, words.join(' '))
    })
    let count = 0
    const call = async (kind: string, key: string): Promise<void> => {
      child.stdin.write(`${++count} ${kind} ${key}\n`)
      const [error] = await once(results, `${count}`)
      if (error !== '') throw new Error(error)
    }
    return {
      ...Object.fromEntries(CALLS.map((kind) => [kind, (key: string) => call(kind, key)])),
      watch: (key) => call('watch', key).then(() => () => call('event', key)),
    }
  }

/** Its locks and elections are left out: they are transactions and watches. */
export const etcd3Library: OpenLibrary = (endpoints, password) => {
  const auth = password === undefined ? {} : { auth: { username: 'root', password } }
  // Concurrent failures would trip the circuit breaker of a shared client.
  const open = (): Etcd3 => {
    const client = new Etcd3({ hosts: [...endpoints], ...auth })
    onTestFinished(() => client.close())
    return client
  }
  return {
    put: (key) => open().put(key).value('value').exec(),
    get: (key) => open().get(key).exec(),
    readTxn: (key) => open().kv.txn({ success: [{ request_range: { key: Buffer.from(key) } }] }),
    watch: async (key) => {
      const client = open()
      // A watch would retry a failed login forever.
      if (password !== undefined) await client.get(key)
      const watcher = await client.watch().key(key).create()
      onTestFinished(() => void watcher.cancel().catch(() => undefined))
      const event = once(watcher, 'put')
      event.catch(() => undefined)
      return () => event
    },
  }
}

export const ourLibrary: OpenLibrary = (endpoints, password) => {
  const login = password === undefined ? {} : { user: 'root', password }
  const client = connect({ endpoints, timeoutMs: 60_000, ...login })
  onTestFinished(() => client.close())
  return {
    put: (key) => client.put(key, 'value'),
    get: (key) => client.get(key),
    lock: (key) => client.lock(key),
    campaign: (key) => client.election(key).campaign('value'),
    watch: async (key) => {
      const changes = client.watch(key)
      await changes.ready()
      return async () => {
        for await (const change of changes) return change
        throw new Error('the watch has ended')
      }
    },
  }
}
